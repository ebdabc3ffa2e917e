// Identities, roles and imports change between a theft and the end of its containment.
import { createHmac, X509Certificate } from 'node:crypto';
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, createCsr, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const sign = (client: Client, name: string, path = 'pki/sign/web'): Promise<string> =>
  client.ask(path, { csr: createCsr(name) }, 'data.certificate');
const listKinds = ({ valid_elsewhere }: ContainmentStatus) => valid_elsewhere.items.map(({ kind }) => kind);
const findAliasPath = async (entityId: string): Promise<string> =>
  `identity/entity-alias/id/${await root.ask(`identity/entity/id/${entityId}`, undefined, 'data.aliases.0.id')}`;

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('secret/data/a', { data: { key: 'stolen' } });
});
afterAll(() => node.close());

async function stealSecretId(role_id: string) {
  const role = `auth/approle/role/${role_id}`;
  await root.ask(role, { role_id, token_policies: 'all', token_type: 'batch' });
  const issued = await root.ask<{ secret_id: string; secret_id_accessor: string }>(`${role}/secret-id`, {});
  const logIn = (id = role_id) => root.obtain('auth/approle/login', { role_id: id, secret_id: issued.secret_id });
  const thief = await logIn();
  return { thief, logIn, role, accessor: issued.secret_id_accessor, entityId: await thief.lookUp('entity_id') };
}

describe('a changed identity', () => {
  test.for(['merge', 'move', 'delete', 'role-id'])('does not hide the reads of a secret ID: %s', async (change) => {
    const { thief, logIn, role, accessor, entityId } = await stealSecretId(change);
    await thief.ask('secret/data/a');
    const other = await thief.ask('identity/entity', {}, 'data.id');
    if (change === 'merge')
      await thief.ask('identity/entity/merge', { from_entity_ids: entityId, to_entity_id: other });
    else if (change === 'role-id') await root.ask(`${role}/role-id`, { role_id: 'new' });
    else await thief.ask(await findAliasPath(entityId), change === 'move' ? { canonical_id: other } : 'DELETE');
    await logIn(change === 'role-id' ? 'new' : change);
    expect(listPaths((await root.contain(accessor)).replace)).toEqual(['secret/data/a']);
  });

  test('does not hide the reads of an entity that is merged into a newer, contained one', async () => {
    const { thief, entityId } = await stealSecretId('older');
    await thief.ask('secret/data/a');
    node.advance(2 * 3_600_000);
    const to_entity_id = await root.ask('identity/entity', {}, 'data.id');
    const { containment } = await root.contain(to_entity_id);
    await root.ask('identity/entity/merge', { from_entity_ids: entityId, to_entity_id });
    expect(listPaths((await root.contain(containment.id)).replace)).toEqual(['secret/data/a']);
  });

  test('does not hide a login from the question before a release', async () => {
    for (const name of ['early', 'late']) await root.hire(name);
    await root.contain('early');
    for (const name of ['early', 'late']) await root.ask(`identity/entity/name/${name}`, 'DELETE');
    expect((await root.readStatus('early')).logins).toEqual(['auth/userpass/users/early']);
    expect((await root.contain('login:userpass/late')).logins).toEqual(['login:userpass/late']);
  });

  test("does not lead from a host's name to a decoy", async () => {
    await root.ask('sys/hosts/groups/web/invite', { name: 'web-1' });
    await root.ask('identity/entity', { name: 'web-1' });
    expect((await root.send('sys/containment/contain', { principal: 'web-1' })).text).toContain('the host with');
  });
});

test('lists the reads of a certificate although since spares its handovers', async () => {
  const cert = await sign(await root.enroll('requester'), 'leaked');
  const thief = await root.with({ cert }).obtain('auth/cert/login');
  await thief.ask('secret/data/a');
  await thief.ask('auth/token/revoke-self', {});
  const { replace } = await root.contain(new X509Certificate(cert).serialNumber, { since: '0s' });
  expect(listPaths(replace)).toEqual(['secret/data/a']);
});

test("lists the reads of a token's successors whose certificates have no name", async () => {
  const clients = [await root.enroll('nameless')];
  for (let at = 0; at < 4; at++)
    clients.push(await root.with({ cert: await sign(clients[at] ?? root, '') }).obtain('auth/cert/login'));
  const [leaked = root, successor = root] = clients.slice(-2);
  await successor.ask('secret/data/a');
  await successor.ask('auth/token/revoke-self', {});
  expect(listPaths((await root.contain(leaked.token)).replace)).toEqual(['secret/data/a']);
});

test('lists a certificate from a role that briefly stored none', async () => {
  const thief = await root.enroll('brief');
  for (const no_store of [false, true, false]) {
    await root.ask('pki/roles/brief', { allow_any_name: true, key_type: 'ec', ttl: '1h', no_store });
    await sign(thief, 'brief', 'pki/sign/brief');
  }
  expect(listKinds(await root.contain('brief'))).toEqual(['certificate']);
});

describe('an import', () => {
  test('does not revive a secret ID from before a release', async () => {
    await root.enroll('migrated');
    await root.contain('migrated');
    const hmac = createHmac('sha256', 'key').update('stolen').digest('hex');
    const credentials = [{ hmac, accessor: 'old', created_ms: 1000, expires_ms: 0, num_uses: 0 }];
    await root.ask('auth/approle/import/secret-ids/migrated', { hmac_secret: 'key', credentials });
    await root.ask('sys/containment/release', { principal: 'migrated' });
    const login = { role_id: 'migrated-id', secret_id: 'stolen' };
    expect((await root.with({ token: '' }).send('auth/approle/login', login)).status).toBe(403);
  });
});
