// Identities, roles and imports change between a theft and the end of its containment.
import { createHmac, X509Certificate } from 'node:crypto';
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import {
  createCsr,
  enrollAppRole,
  enrollUser,
  lookUpSelf,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, listPaths, readContainmentStatus } from './containment.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = node.client;
const sign = (client: TestClient, name: string, path = 'pki/sign/web'): Promise<string> =>
  client.write(path, { csr: createCsr(name) }, 'data.certificate');
const listKinds = ({ valid_elsewhere }: ContainmentStatus) => valid_elsewhere.items.map(({ kind }) => kind);
const findAliasPath = async (entityId: string): Promise<string> =>
  `identity/entity-alias/id/${await root.read<string>(`identity/entity/id/${entityId}`, 'data.aliases.0.id')}`;

beforeAll(async () => {
  await setUpFleet(root);
  await root.write('secret/data/a', { data: { key: 'stolen' } });
});
afterAll(() => node.close());

async function stealSecretId(role_id: string) {
  const role = `auth/approle/role/${role_id}`;
  await root.write(role, { role_id, token_policies: 'all', token_type: 'batch' });
  const issued = await root.write<{ secret_id: string; secret_id_accessor: string }>(`${role}/secret-id`);
  const logIn = (id = role_id) => root.obtainToken('auth/approle/login', { role_id: id, secret_id: issued.secret_id });
  const thief = await logIn();
  return { thief, logIn, role, accessor: issued.secret_id_accessor, entityId: await lookUpSelf(thief, 'entity_id') };
}

describe('a changed identity', () => {
  test.for(['merge', 'move', 'delete', 'role-id'])('does not hide the reads of a secret ID: %s', async (change) => {
    const { thief, logIn, role, accessor, entityId } = await stealSecretId(change);
    await thief.read('secret/data/a');
    const other = await thief.write('identity/entity', {}, 'data.id');
    if (change === 'merge')
      await thief.write('identity/entity/merge', { from_entity_ids: entityId, to_entity_id: other });
    else if (change === 'role-id') await root.write(`${role}/role-id`, { role_id: 'new' });
    else if (change === 'move') await thief.write(await findAliasPath(entityId), { canonical_id: other });
    else await thief.send('DELETE', await findAliasPath(entityId));
    await logIn(change === 'role-id' ? 'new' : change);
    expect(listPaths((await containPrincipal(root, accessor)).replace)).toEqual(['secret/data/a']);
  });

  test('does not hide the reads of an entity that is merged into a newer, contained one', async () => {
    const { thief, entityId } = await stealSecretId('older');
    await thief.read('secret/data/a');
    node.advance(2 * 3_600_000);
    const to_entity_id = await root.write('identity/entity', {}, 'data.id');
    const { containment } = await containPrincipal(root, to_entity_id);
    await root.write('identity/entity/merge', { from_entity_ids: entityId, to_entity_id });
    expect(listPaths((await containPrincipal(root, containment.id)).replace)).toEqual(['secret/data/a']);
  });

  test('does not hide a login from the question before a release', async () => {
    for (const name of ['early', 'late']) await enrollUser(root, name);
    await containPrincipal(root, 'early');
    for (const name of ['early', 'late']) await root.send('DELETE', `identity/entity/name/${name}`);
    expect((await readContainmentStatus(root, 'early')).logins).toEqual(['auth/userpass/users/early']);
    expect((await containPrincipal(root, 'login:userpass/late')).logins).toEqual(['login:userpass/late']);
  });

  test("does not lead from a host's name to a decoy", async () => {
    await root.write('sys/hosts/groups/web/invite', { name: 'web-1' });
    await root.write('identity/entity', { name: 'web-1' });
    expect((await root.call('POST', 'sys/containment/contain', { body: { principal: 'web-1' } })).text).toContain(
      'the host with',
    );
  });
});

test('lists the reads of a certificate although since spares its handovers', async () => {
  const cert = await sign(await enrollAppRole(root, 'requester'), 'leaked');
  const thief = await root.with({ cert, key: privateKeyPem }).obtainToken('auth/cert/login');
  await thief.read('secret/data/a');
  await thief.write('auth/token/revoke-self');
  const { replace } = await containPrincipal(root, new X509Certificate(cert).serialNumber, { since: '0s' });
  expect(listPaths(replace)).toEqual(['secret/data/a']);
});

test("lists the reads of a token's successors whose certificates have no name", async () => {
  const clients = [await enrollAppRole(root, 'nameless')];
  for (let at = 0; at < 4; at++)
    clients.push(
      await root.with({ cert: await sign(clients[at] ?? root, ''), key: privateKeyPem }).obtainToken('auth/cert/login'),
    );
  const [leaked = root, successor = root] = clients.slice(-2);
  await successor.read('secret/data/a');
  await successor.write('auth/token/revoke-self');
  expect(listPaths((await containPrincipal(root, leaked.token)).replace)).toEqual(['secret/data/a']);
});

test('lists a certificate from a role that briefly stored none', async () => {
  const thief = await enrollAppRole(root, 'brief');
  for (const no_store of [false, true, false]) {
    await root.write('pki/roles/brief', { allow_any_name: true, key_type: 'ec', ttl: '1h', no_store });
    await sign(thief, 'brief', 'pki/sign/brief');
  }
  expect(listKinds(await containPrincipal(root, 'brief'))).toEqual(['certificate']);
});

describe('an import', () => {
  test('does not revive a secret ID from before a release', async () => {
    await enrollAppRole(root, 'migrated');
    await containPrincipal(root, 'migrated');
    const hmac = createHmac('sha256', 'key').update('stolen').digest('hex');
    const credentials = [{ hmac, accessor: 'old', created_ms: 1000, expires_ms: 0, num_uses: 0 }];
    await root.write('auth/approle/import/secret-ids/migrated', { hmac_secret: 'key', credentials });
    await root.write('sys/containment/release', { principal: 'migrated' });
    const login = { role_id: 'migrated-id', secret_id: 'stolen' };
    expect(await root.with({ token: '' }).status('POST', 'auth/approle/login', { body: login })).toBe(403);
  });
});
