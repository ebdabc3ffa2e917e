import type { ContainmentList, ContainmentPreview } from '@lockstep/reports/containment-reports';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { exportJwk, generateAccountKey, signJws } from '@lockstep/engine-pki/acme/acme-client.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { buildConsoleHeaders, startConsoleSession } from '../../../support/console-session.fixture.ts';
import {
  enrollAppRole,
  enrollUser,
  hasValidToken,
  issueSecretId,
  lookUpSelf,
  mintJwt,
  mintX509,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { startWebhookReceiver } from '../../api/events/receiver.fixture.ts';
import {
  containPrincipal,
  listPaths,
  readContainmentStatus,
  rotateAccounts,
  startContainment,
  waitForScan,
} from './containment.fixture.ts';

const [node, database] = await Promise.all([startTestNode(), startPostgresql()]);
const root = node.client;
beforeAll(() => setUpFleet(root, database));
afterAll(async () => {
  await node.close();
  await database.stop();
});

type Account = { readonly username: string; readonly password: string };
const canConnect = ({ username, password }: Account): Promise<boolean> =>
  database.logIn(username, password).then(
    () => true,
    () => false,
  );
const putSecret = (name: string): Promise<unknown> =>
  root.write(`secret/data/${name}`, { data: { key: crypto.randomUUID() } });
const logInStatus = async (method: string, body: Record<string, string>): Promise<number> =>
  await root.with({ token: '' }).status('POST', `auth/${method}`, { body });

test('ends all that derives from a host, and leaves the other host of its workload running', async () => {
  const stolen = await enrollAppRole(root, 'web-1');
  const other = await enrollAppRole(root, 'web-2');
  const jwt = await mintJwt(stolen, 'orders');
  const workload = await stolen.obtainToken('auth/spiffe/login', { jwt });
  const peer = await other.obtainToken('auth/spiffe/login', { jwt: await mintJwt(other, 'orders') });
  const batch = await workload.obtainToken('auth/token/create-orphan', { type: 'batch' });
  const accounts = await Promise.all(
    [workload, batch, peer].map((client) => client.read<Account>('database/creds/app')),
  );
  const serial = await batch.write('pki/issue/web', { common_name: 'a' }, 'data.serial_number');
  const secretId = await issueSecretId(batch, 'jobs');
  const headers = buildConsoleHeaders('session', await startConsoleSession(node.http, workload.token));
  const clients = [stolen, workload, batch, root.with({ token: '', headers }), other, peer];
  const counts = { tokens: 2, leases: 2, secret_ids: 2, certificates: 1 };
  expect(await root.write('sys/containment/contain', { principal: 'web-1', dry_run: true })).toMatchObject({
    ending: { counts },
    handed_over_count: 3,
  });
  expect(await Promise.all(clients.map((client) => hasValidToken(client)))).not.toContain(false);
  await startContainment(root, 'web-1');
  expect(await Promise.all(clients.map((client) => hasValidToken(client)))).toEqual([
    false,
    false,
    false,
    false,
    true,
    true,
  ]);
  expect(await logInStatus('spiffe/login', { jwt })).toBe(403);
  const status = await waitForScan(root, 'web-1');
  expect(status).toMatchObject({ waiting: [], ending: { total: 0 }, revoked: counts, review: { total: 0 } });
  expect(listPaths(status.valid_elsewhere)).toEqual(['spiffe/role/hosts/mintjwt']);
  expect(status.containment.paths).toContain('auth/approle/role/web-1');
  expect(await Promise.all(accounts.map(canConnect))).toEqual([false, false, true]);
  expect(await root.read(`pki/cert/${serial}`, 'data.revocation_time')).toBeGreaterThan(0);
  expect(await logInStatus('approle/login', secretId)).toBe(400);
  expect((await root.call('GET', 'sys/metrics')).text).toContain('lockstep_containments{state="contained"} 1');
});

test('a lease names its holder, and stays listed while its database refuses the revocation', async () => {
  const role = { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' };
  await root.write('database/roles/stuck', { ...role, revocation_statements: 'SELECT 1/0' });
  const workload = await root.obtainToken('auth/spiffe/login', {
    jwt: await mintJwt(await enrollAppRole(root, 'web-3'), 'stuck'),
  });
  const { lease_id, data } = JSON.parse((await workload.call('GET', 'database/creds/stuck')).text);
  const holder = { entity_id: await lookUpSelf(workload, 'entity_id'), host_entity_name: 'web-3' };
  const principal = await startContainment(root, data.username);
  await expect
    .poll(() => readContainmentStatus(root, principal))
    .toMatchObject({
      waiting: [expect.stringContaining('database')],
      revoked: { leases: 0 },
      ending: { items: [{ id: lease_id }] },
    });
  expect(await root.write('sys/leases/lookup', { lease_id })).toMatchObject({ credential_name: data.username, holder });
  expect((await root.call('POST', 'sys/containment/release', { body: { principal } })).text).toContain(
    'still being revoked',
  );
  await root.write('database/roles/stuck', { ...role, revocation_statements: 'DROP ROLE IF EXISTS "{{name}}"' });
  await root.write('sys/leases/revoke', { lease_id });
  expect(await waitForScan(root, data.username)).toMatchObject({ revoked: { leases: 1 } });
});

test('lists what was read and changed, also after its replacement, and a release allows only new logins', async () => {
  const principal = 'ann';
  for (const name of ['blue', 'green'])
    await database.query(`CREATE ROLE ${name} LOGIN ADMIN "${database.admin.username}"`);
  await root.write('database/static-roles/pair', {
    db_name: 'main',
    username: 'blue',
    second_username: 'green',
    rotation_period: '24h',
  });
  await root.write('transit/keys/app', { exportable: true });
  await Promise.all(['read', 'deleted', 'unread'].map(putSecret));
  const ann = await enrollUser(root, principal);
  const account = await ann.read<Account>('database/static-creds/pair');
  for (const path of ['secret/data/read', 'secret/data/deleted', 'transit/export/encryption-key/app'])
    await ann.read(path);
  await ann.write('sys/policies/acl/planted', { policy: '# none' });
  const batch = await ann.obtainToken('auth/token/create-orphan', { type: 'batch' });
  const status = await containPrincipal(root, principal);
  expect(listPaths(status.replace)).toEqual([
    'database/static-creds/pair',
    'secret/data/deleted',
    'secret/data/read',
    'transit/export/encryption-key/app',
  ]);
  expect(listPaths(status.review)).toEqual(['sys/policies/acl/planted']);
  expect(status.logins).toEqual(['auth/userpass/users/ann']);
  await rotateAccounts(root, principal);
  expect(await canConnect(account)).toBe(false);
  await putSecret('read');
  await root.send('DELETE', 'secret/metadata/deleted');
  await root.write('transit/keys/app/rotate');
  await root.write('auth/userpass/users/ann/password', { password: 'new' });
  expect(listPaths((await containPrincipal(root, principal)).replace)).toEqual(listPaths(status.replace));
  expect(await logInStatus('userpass/login/ann', { password: 'new' })).toBe(403);
  await root.write('sys/containment/release', { principal });
  const again = await root.obtainToken('auth/userpass/login/ann', { password: 'new' });
  expect([await hasValidToken(again), await hasValidToken(batch)]).toEqual([true, false]);
  await startContainment(root, principal, { since: '0s' });
  expect([await hasValidToken(again), await hasValidToken(batch)]).toEqual([false, false]);
});

test("lists credentials that cannot be revoked, each for its role's maximum TTL", async () => {
  await root.write('sys/mounts/ssh', { type: 'ssh' });
  const public_key = await root.write('ssh/config/ca', { key_type: 'ed25519' }, 'data.public_key');
  await root.write('ssh/roles/app', {
    key_type: 'ca',
    allow_user_certificates: true,
    allowed_users: '*',
    max_ttl: '3h',
  });
  await root.write('pki/roles/unstored', { allow_any_name: true, key_type: 'ec', no_store: true, max_ttl: '2h' });
  await root.write('identity/oidc/key/app', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.write('identity/oidc/role/app', { key: 'app', ttl: '1h' });
  const host = await enrollAppRole(root, 'signer');
  await host.write('ssh/sign/app', { public_key, valid_principals: 'app' });
  await host.write('pki/issue/unstored', { common_name: 'a' });
  const token = await host.read<string>('identity/oidc/token/app', 'data.token');
  const { valid_elsewhere, containment, gaps } = await containPrincipal(root, 'signer');
  const toHours = (time: string | null): number =>
    Math.round((Date.parse(time ?? '') - Date.parse(containment.contained_time)) / 3_600_000);
  expect(valid_elsewhere.items.map(({ kind, valid_until }) => `${kind} ${toHours(valid_until)}`)).toEqual([
    'identity-token 1',
    'certificate 2',
    'ssh-certificate 3',
  ]);
  expect(gaps).toEqual([]);
  expect(await root.write('identity/oidc/introspect', { token }, 'active')).toBe(false);
});

test('lists what the batch token of a token without an entity has read', async () => {
  await putSecret('hidden');
  const leaked = await root.createToken({ policies: 'all', display_name: 'leaked' });
  await (await leaked.createToken({ type: 'batch', display_name: 'other' })).read('secret/data/hidden');
  const { replace, gaps } = await containPrincipal(root, leaked.token);
  expect([gaps, listPaths(replace)]).toEqual([[], ['secret/data/hidden']]);
});

test('offboarding spares what a person handed over, and a later containment can widen it', async () => {
  const admin = await enrollUser(root, 'admin');
  const early = await enrollAppRole(admin, 'early');
  node.advance(5 * 60_000);
  const clients = [admin, await admin.createToken(), await admin.obtainToken('auth/token/create-orphan'), early];
  const check = (): Promise<boolean[]> => Promise.all(clients.map((client) => hasValidToken(client)));
  expect(await containPrincipal(root, 'admin', { since: '0s' })).toMatchObject({
    spared: { counts: { tokens: 2, secret_ids: 1 } },
  });
  expect(await check()).toEqual([false, false, true, true]);
  clients.push(await early.obtainToken('auth/approle/login', await issueSecretId(early, 'early')));
  await startContainment(root, 'admin', { since: '3m' });
  expect(await check()).toEqual([false, false, false, true, true]);
  await startContainment(root, 'admin', { since: '' });
  await startContainment(root, 'admin', { since: '0s' });
  expect(await check()).not.toContain(true);
});

test('a contained SPIFFE ID or secret ID stops only itself', async () => {
  const host = await enrollAppRole(root, 'web-4');
  const workload = await host.obtainToken('auth/spiffe/login', { jwt: await mintJwt(host, 'billing') });
  const issued = await root.write<Record<string, string>>('auth/approle/role/web-4/secret-id', { num_uses: 1 });
  const twin = await root.obtainToken('auth/approle/login', { role_id: 'web-4-id', secret_id: issued['secret_id'] });
  await startContainment(root, issued['secret_id_accessor'] ?? '');
  expect((await containPrincipal(root, 'spiffe://example.org/billing')).notes.join()).toContain(
    'Peers accept the SVIDs',
  );
  expect([await hasValidToken(workload), await hasValidToken(twin)]).toEqual([false, false]);
  await expect(mintX509(host, 'billing')).rejects.toThrow('is contained');
  await mintJwt(host, 'orders');
});

test('deleting, merging or enabling the entity undoes nothing, and neither does an import', async () => {
  const merged = await enrollAppRole(root, 'merged');
  const kept = await enrollAppRole(root, 'kept');
  const deleted = await enrollAppRole(root, 'deleted');
  const orphan = await merged.obtainToken('auth/token/create-orphan');
  const createEntity = (name: string): Promise<string> => root.write('identity/entity', { name }, 'data.id');
  const first = await createEntity('first');
  const second = await createEntity('second');
  await root.write('identity/entity/merge', {
    to_entity_id: first,
    from_entity_ids: [await lookUpSelf(merged, 'entity_id')],
  });
  const credentials = [{ hmac: 'ab'.repeat(32), accessor: 'imported', created_ms: 1, expires_ms: 0, num_uses: 0 }];
  const importSecretId = (): Promise<unknown> =>
    root.write('auth/approle/import/secret-ids/deleted', { hmac_secret: 'key', credentials });
  await importSecretId();
  await Promise.all([containPrincipal(root, 'first'), containPrincipal(root, 'deleted')]);
  await root.write('identity/entity/name/first', { disabled: false });
  await root.write('identity/entity/merge', { to_entity_id: second, from_entity_ids: [first] });
  await root.send('DELETE', 'identity/entity/name/deleted');
  await importSecretId();
  expect((await root.call('GET', 'auth/approle/role/deleted/secret-id?list=true')).text).not.toContain('imported');
  for (const role of ['merged', 'deleted'])
    expect(await logInStatus('approle/login', await issueSecretId(root, role))).toBe(403);
  expect([await hasValidToken(orphan), await hasValidToken(deleted), await hasValidToken(kept)]).toEqual([
    false,
    false,
    true,
  ]);
  expect(await readContainmentStatus(root, 'deleted')).toMatchObject({ containment: { state: 'contained' } });
});

test('closes subscriptions, stops webhooks, and publishes an event', async () => {
  const thief = await enrollAppRole(root, 'listener');
  const batch = await thief.obtainToken('auth/token/create-orphan', { type: 'batch' });
  await using stolen = await startWebhookReceiver();
  await using honest = await startWebhookReceiver();
  await batch.write('sys/events/webhooks/stolen', { ...stolen.fields, event_types: 'kv*' });
  await root.write('sys/events/webhooks/honest', honest.fields);
  const subscribers = await Promise.all([thief, batch].map(({ token }) => subscribeToEvents(node, 'kv*', token)));
  await putSecret('before');
  for (const subscriber of subscribers) await subscriber.next();
  await expect.poll(stolen.names).toEqual(['before']);
  await startContainment(root, 'listener');
  await putSecret('after');
  for (const subscriber of subscribers) await expect(subscriber.next()).rejects.toThrow('ended');
  await expect.poll(honest.names).toEqual(['before', 'contain', 'after']);
  expect(listPaths((await waitForScan(root, 'listener')).review)).toEqual(['sys/events/webhooks/stolen']);
  expect(stolen.names()).toEqual(['before']);
  await root.send('DELETE', 'sys/events/webhooks/honest');
});

test('deactivates the ACME account of a stolen binding key', async () => {
  const path = `${node.http}/v1/pki`;
  await root.write('pki/config/cluster', { path });
  await root.write('pki/config/acme', { enabled: true, eab_policy: 'always-required' });
  const eab = await (await enrollAppRole(root, 'acme')).write<{ id: string; key: string }>('pki/acme/new-eab');
  const key = generateAccountKey();
  const url = `${path}/acme/new-account`;
  const externalAccountBinding = signJws(
    { alg: 'HS256', kid: eab.id, url },
    exportJwk(key),
    Buffer.from(eab.key, 'base64url'),
  );
  const register = async (): Promise<string> => {
    const nonce = (await fetch(`${path}/acme/new-nonce`)).headers.get('Replay-Nonce');
    const body = signJws({ alg: 'ES256', jwk: exportJwk(key), nonce, url }, { externalAccountBinding }, key);
    return (
      await root
        .with({ headers: { 'content-type': 'application/jose+json' } })
        .call('POST', 'pki/acme/new-account', { body })
    ).text;
  };
  expect(await register()).toContain('"valid"');
  await containPrincipal(root, 'acme');
  expect(await register()).toContain('deactivated');
});

test("needs sudo, and force for the caller's own token", async () => {
  await root.write('sys/policy/no-sudo', { policy: 'path "*" { capabilities = ["read", "update"] }' });
  const weak = await enrollAppRole(root, 'weak', 'no-sudo');
  const self = await enrollAppRole(root, 'self');
  for (const action of ['contain', 'status', 'release'])
    expect(await weak.status('POST', `sys/containment/${action}`, { body: { principal: 'self' } })).toBe(403);
  expect(await weak.status('GET', 'sys/containment')).toBe(403);
  expect(
    (await self.write<ContainmentPreview>('sys/containment/contain', { principal: 'self', dry_run: true }))
      .blocks_caller,
  ).toBe(true);
  await expect(startContainment(self, 'self')).rejects.toThrow('set force');
  await startContainment(self, 'self', { force: true });
  expect(await hasValidToken(self)).toBe(false);
});

test('works on a full disk and in a locked namespace, and ends with the namespace', async () => {
  await root.write('sys/namespaces/team');
  const team = root.with({ pathPrefix: 'team/' });
  const readGauge = async (): Promise<string | undefined> =>
    /^lockstep_containments\{state="contained"\} \d+/m.exec((await root.call('GET', 'sys/metrics')).text)?.[0];
  await expect
    .poll(async () => (await root.call('GET', 'sys/metrics')).text)
    .toContain('containments{state="ending"} 0');
  const before = await readGauge();
  const tenant = await team.createToken({ policies: 'default' });
  await root.write('sys/namespaces/api-lock/lock/team');
  const setFreeBytes = async (bytes: number, status: number): Promise<void> => {
    node.freeBytes = bytes;
    await expect.poll(() => root.call('POST', 'secret/data/probe', { body: { data: {} } })).toMatchObject({ status });
  };
  onTestFinished(() => setFreeBytes(2 ** 40, 200));
  await setFreeBytes(node.config.disk.stopFreeBytes - 1, 507);
  const { containment, revoked } = await containPrincipal(team, tenant.token);
  expect([revoked.tokens, containment.contained_by]).toEqual([1, '(ancestor namespace)']);
  expect(await team.read('sys/containment')).toEqual({ containments: [containment], next: '' });
  expect(await root.status('POST', 'sys/containment/status', { body: { principal: containment.id } })).toBe(404);
  await setFreeBytes(2 ** 40, 200);
  await root.write('sys/namespaces/api-lock/unlock/team');
  await root.send('DELETE', 'sys/namespaces/team');
  await expect.poll(readGauge).toBe(before);
});

test('lists containments in pages', async () => {
  const { containments } = await root.read<ContainmentList>('sys/containment');
  const { next } = await root.read<ContainmentList>('sys/containment?limit=2');
  expect(await root.read(`sys/containment?after=${next}`)).toEqual({ containments: containments.slice(2), next: '' });
});

test('a restore keeps a containment, repeats its scan, and reports its gap', async () => {
  const principal = 'restored';
  await root.write('sys/policy/shop', {
    policy: JSON.stringify({
      path: Object.fromEntries(
        ['secret/data/shop/*', 'database/creds/app'].map((path) => [path, { capabilities: ['read'] }]),
      ),
    }),
  });
  const host = await enrollAppRole(root, principal, 'shop');
  await host.read('database/creds/app');
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await containPrincipal(root, principal, { reason: 'stolen' });
  await root.write('sys/containment/release', { principal });
  await root.write('sys/storage/raft/snapshot', bytes);
  expect(await hasValidToken(host)).toBe(false);
  const status = await waitForScan(root, principal);
  expect(status).toMatchObject({
    containment: { reason: 'stolen', state: 'contained' },
    gaps: expect.arrayContaining([expect.stringContaining('(rollback)')]),
  });
  await root.write('sys/containment/release', { principal });
  expect(await logInStatus('approle/login', await issueSecretId(root, principal))).toBe(200);
});
