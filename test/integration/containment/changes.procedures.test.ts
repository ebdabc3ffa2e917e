// Identities, roles and imports change between a theft and the end of its containment.
import { createHmac, X509Certificate } from 'node:crypto';
import type { ContainmentStatus } from '@lockstep/contract/containment-reports';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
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

async function enable(path: string, type: string, options = {}): Promise<void> {
  await root.ask(`sys/mounts/${path}`, { type, options });
  onTestFinished(() => root.ask<void>(`sys/mounts/${path}`, 'DELETE'));
}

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

  test('does not hide the reads under the former role ID of a contained AppRole', async () => {
    const { thief, logIn, role } = await stealSecretId('renamed');
    await thief.ask('secret/data/a');
    await root.ask(`${role}/role-id`, { role_id: 'renamed-2' });
    await logIn('renamed-2');
    expect((await root.contain('approle/renamed')).is_resolved).toBe(false);
  });

  test.for(['alias', 'role'])("keeps a containment open while the entity's secret ID logs in: %s", async (change) => {
    const { logIn, role, entityId, accessor } = await stealSecretId(change);
    if (change === 'alias') await root.ask(await findAliasPath(entityId), 'DELETE');
    else await root.ask(`${role}/role-id`, { role_id: 'changed' });
    expect((await root.contain(entityId)).is_resolved).toBe(false);
    await logIn(change === 'alias' ? change : 'changed');
    await root.contain(accessor);
    expect((await root.contain(entityId)).is_resolved).toBe(true);
  });

  test('keeps a containment open while a role ID alone logs in', async () => {
    const role = { role_id: 'bare', bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
    await root.ask('auth/approle/role/bare', role);
    const entityId = await (await root.obtain('auth/approle/login', { role_id: 'bare' })).lookUp('entity_id');
    await root.ask(await findAliasPath(entityId), 'DELETE');
    expect((await root.contain(entityId)).is_resolved).toBe(false);
    await root.ask('auth/approle/role/bare/role-id', { role_id: 'bare-2' });
    expect((await root.contain(entityId)).is_resolved).toBe(true);
  });

  test('lists a role ID that begins to log in alone after the scan', async () => {
    const principal = 'unbound';
    await root.enroll(principal);
    await root.contain(principal);
    await root.ask('auth/approle/role/unbound', { bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' });
    expect.soft(listPaths((await root.readStatus(principal)).replace)).toEqual(['auth/approle/role/unbound']);
    expect((await root.send('sys/containment/release', { principal })).text).toContain('could log in again');
  });

  test("does not lead from a host's name to a decoy", async () => {
    await root.ask('sys/hosts/groups/web/invite', { name: 'web-1' });
    await root.ask('identity/entity', { name: 'web-1' });
    expect((await root.send('sys/containment/contain', { principal: 'web-1' })).text).toContain('the host with');
  });

  test('keeps a containment open while the password of a deleted entity logs in', async () => {
    const entityId = await (await root.hire('deleted')).lookUp('entity_id');
    await root.ask(`identity/entity/id/${entityId}`, 'DELETE');
    expect((await root.contain(entityId)).is_resolved).toBe(false);
    await root.contain('login:userpass/deleted');
    expect((await root.contain(entityId)).is_resolved).toBe(true);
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

test('a second entity can neither dismiss items nor release the first', async () => {
  await root.ask('sys/auth/second', { type: 'cert' });
  await root.ask('auth/second/certs/pki', { certificate: (await root.send('pki/ca/pem')).text, token_policies: 'all' });
  const holder = root.with({ cert: await sign(root, 'twice') });
  const principal = await (await holder.obtain('auth/cert/login')).lookUp('entity_id');
  const second = await holder.obtain('auth/second/login');
  const { review, replace } = await root.contain(principal);
  await root.ask('sys/containment/dismiss', { principal, items: listPaths(replace) });
  for (const client of [second, await second.obtain('auth/token/create-orphan')])
    expect((await client.send('sys/containment/dismiss', { principal, items: listPaths(review) })).status).toBe(403);
  expect((await second.send('sys/containment/release', { principal })).status).toBe(403);
});

test.for(['before', 'after'])('lists a user that the thief created, who logs in %s the scan', async (name) => {
  const [principal, user] = [`creator-${name}`, `auth/userpass/users/${name}`];
  await (await root.enroll(principal)).ask(user, { password: 'pw', token_policies: 'all' });
  if (name === 'after') await root.contain(principal);
  const backdoor = await root.obtain(`auth/userpass/login/${name}`, { password: 'pw' });
  const entityId = await backdoor.lookUp('entity_id');
  if (name === 'before') await root.contain(principal);
  expect.soft((await backdoor.send('sys/containment/dismiss', { principal, items: user })).status).toBe(403);
  expect.soft((await backdoor.send('sys/containment/release', { principal })).status).toBe(403);
  await root.ask(user, 'DELETE');
  await root.ask('sys/containment/dismiss', { principal, items: user });
  expect(listPaths((await root.readStatus(principal)).review)).toEqual([`identity/entity/id/${entityId}`]);
  await root.contain(entityId);
  expect((await root.readStatus(principal)).is_resolved).toBe(true);
});

test('a colleague whose user a departed person created can resolve her containment, but her spared token cannot', async () => {
  const principal = 'departed';
  const departed = await root.enroll(principal);
  const [spared, colleague] = [await departed.obtain('auth/token/create-orphan'), await departed.hire('colleague')];
  const items = listPaths((await root.contain(principal, { since: '0s' })).review);
  expect(await spared.works()).toBe(true);
  expect((await spared.send('sys/containment/dismiss', { principal, items })).status).toBe(403);
  expect((await spared.send('sys/containment/release', { principal })).status).toBe(403);
  await colleague.ask('sys/containment/dismiss', { principal, items });
  expect((await root.readStatus(principal)).is_resolved).toBe(true);
});

test("lists a thief's user who logs in after the scan, at a mount that is then disabled", async () => {
  const [principal, items] = ['disabler', 'auth/brief/users/late'];
  await root.ask('sys/auth/brief', { type: 'userpass' });
  await (await root.enroll(principal)).ask(items, { password: 'pw', token_policies: 'all' });
  await root.contain(principal);
  const backdoor = await root.obtain('auth/brief/login/late', { password: 'pw' });
  const entityId = await backdoor.lookUp('entity_id');
  await backdoor.ask('secret/data/a');
  await root.ask('sys/auth/brief', 'DELETE');
  await root.ask('sys/containment/dismiss', { principal, items });
  expect(listPaths((await root.readStatus(principal)).review)).toEqual([`identity/entity/id/${entityId}`]);
  expect(listPaths((await root.contain(entityId)).replace)).toEqual(['secret/data/a']);
});

test("stays open until the containment of a listed entity's own late user is resolved", async () => {
  const dismissOwnItems = async (principal: string): Promise<void> => {
    const { review, replace } = await root.readStatus(principal);
    const items = [...review.items, ...replace.items].filter(({ kind }) => kind !== 'entity').map(({ id }) => id);
    await root.ask('sys/containment/dismiss', { principal, items });
  };
  const middle = await (await root.enroll('outer')).hire('middle');
  await middle.ask('auth/userpass/users/inner', { password: 'pw', token_policies: 'all' });
  for (const name of ['outer', 'middle']) await root.contain(name);
  const inner = await (await root.obtain('auth/userpass/login/inner', { password: 'pw' })).lookUp('entity_id');
  for (const name of ['outer', 'middle']) await dismissOwnItems(name);
  expect.soft((await root.readStatus('outer')).is_resolved).toBe(false);
  await root.contain(inner);
  expect.soft((await root.readStatus('outer')).is_resolved).toBe(false);
  await dismissOwnItems(inner);
  expect((await root.readStatus('outer')).is_resolved).toBe(true);
});

describe('a stolen password', () => {
  const set = (name: string, fields: JsonFields) => root.ask(`auth/userpass/users/${name}`, fields);
  const isResolved = async (name: string): Promise<boolean> => (await root.readStatus(name)).is_resolved;

  test('is not replaced by itself, even after another one', async () => {
    await root.hire('same');
    await root.contain('same');
    for (const password of ['pw', 'new', 'pw']) {
      await set('same', { password });
      expect(await isResolved('same')).toBe(password === 'new');
    }
    expect((await root.send('sys/containment/release', { principal: 'same' })).text).toContain('could log in again');
  });

  test.for(['before', 'after'])("is not replaced by its user's deletion %s the containment", async (when) => {
    const name = `recreated-${when}`;
    await root.hire(name);
    if (when === 'after') await root.contain(name);
    await root.ask(`auth/userpass/users/${name}`, 'DELETE');
    expect((await root.contain(name)).is_resolved).toBe(true);
    for (const password of ['pw', 'new']) {
      await set(name, { password });
      expect(await isResolved(name)).toBe(password === 'new');
    }
  });

  test('is not a replacement if it was changed before the containment', async () => {
    await root.hire('reverted');
    await set('reverted', { password: 'interim' });
    await root.contain('reverted');
    await set('reverted', { password: 'pw' });
    expect(await isResolved('reverted')).toBe(false);
  });

  test('is not replaced by an imported hash, which cannot be compared', async () => {
    await root.hire('hashed');
    await root.contain('hashed');
    await set('hashed', { password_hash: `$2a$04$${'a'.repeat(53)}` });
    expect(await isResolved('hashed')).toBe(false);
  });

  test('is listed if its login name has no entity', async () => {
    await root.ask(`identity/entity/id/${await (await root.hire('orphan')).lookUp('entity_id')}`, 'DELETE');
    const principal = (await root.contain('login:userpass/orphan')).containment.id;
    expect((await root.send('sys/containment/release', { principal })).text).toContain('could log in again');
  });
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

test('a rotation does not close the account of a static role that was recreated earlier', async () => {
  const connection_url = 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop';
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url, allowed_roles: '*' };
  await root.ask('database/import/config/shop', { ...connection, username: 'admin', password: 'admin' });
  const role = { db_name: 'shop', rotation_period: '1h', last_rotation_ms: Date.now() };
  const store = (username: string, password: string) =>
    root.ask('database/import/static-roles/app', { ...role, username, password });
  await store('former', 'stolen');
  await (await root.enroll('static')).ask('database/static-creds/app');
  await root.ask('database/static-roles/app', 'DELETE');
  await store('current', 'first');
  await root.contain('static');
  await store('current', 'second');
  expect(listPaths((await root.readStatus('static')).replace)).toEqual(['database/static-creds/app']);
});

describe('an import', () => {
  const importCertificate = async (): Promise<unknown> =>
    root.ask('old/import/certs', { certificates: [{ certificate: await sign(root, 'old') }] });

  test('reopens a containment, whose repetition lists the certificates', async () => {
    await enable('old', 'pki');
    await root.enroll('early');
    expect((await root.contain('early')).is_resolved).toBe(true);
    await importCertificate();
    expect((await root.readStatus('early')).is_resolved).toBe(false);
    const status = await root.contain('early');
    expect([listKinds(status), status.evidence.problems]).toEqual([['imported-certificate'], []]);
  });

  test('is not accepted by the dismissal of an earlier one', async () => {
    const principal = 'accepted';
    await enable('old', 'pki');
    await root.enroll(principal);
    await root.contain(principal);
    for (let count = 0; count < 2; count++) {
      await importCertificate();
      expect((await root.readStatus(principal)).is_resolved).toBe(false);
      await root.ask('sys/containment/dismiss', { principal, items: 'evidence' });
      expect((await root.readStatus(principal)).is_resolved).toBe(true);
    }
  });

  test('is listed for a user of the mount who has lost its policy', async () => {
    await enable('old', 'pki');
    await importCertificate();
    await root.ask('sys/policy/old', { policy: 'path "old/*" { capabilities = ["read"] }' });
    await (await root.enroll('demoted', 'old')).ask('old/config/crl');
    await root.ask('sys/policy/old', 'DELETE');
    expect(listKinds(await root.contain('demoted'))).toEqual(['imported-certificate']);
  });

  test('is listed for a principal whose policy is gone', async () => {
    await enable('old', 'pki');
    await importCertificate();
    await root.enroll('idle', 'gone');
    expect(listKinds(await root.contain('idle'))).toEqual(['imported-certificate']);
  });

  test('of a lease reopens a containment', async () => {
    await enable('aws', 'aws', { awaits_take_over: 'true' });
    await root.enroll('session');
    await root.contain('session');
    const times = { issued_ms: Date.now(), renewed_ms: 0, expires_ms: Date.now() + 3_600_000, ttl: 3600, max_ttl: 0 };
    const value = btoa(JSON.stringify({ ...times, renewable: false, internal_data: '{"username":"x"}', data: '{}' }));
    await root.ask('sys/import/staged/aws', { entries: [{ key: 'leases/creds/a/x', value }] });
    expect((await root.readStatus('session')).is_resolved).toBe(false);
    expect(listKinds(await root.contain('session'))).toEqual(['lease']);
  });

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
