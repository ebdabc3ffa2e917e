import type { ContainmentList, ContainmentPreview } from '@lockstep/reports/containment-reports';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { exportJwk, generateAccountKey, signJws } from '@lockstep/engine-pki/acme/acme-client.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { buildConsoleHeaders, startConsoleSession } from '../../support/console-session.fixture.ts';
import { subscribeToEvents } from '../../support/subscriber.fixture.ts';
import { startWebhookReceiver } from '../events/receiver.fixture.ts';
import { Client, listPaths, setUpFleet } from './fleet.fixture.ts';

const [node, database] = await Promise.all([startTestNode(), startPostgresql()]);
const root = new Client({ node });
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
  root.ask(`secret/data/${name}`, { data: { key: crypto.randomUUID() } });
const logInStatus = async (method: string, body: Record<string, string>): Promise<number> =>
  (await root.with({ token: '' }).send(`auth/${method}`, body)).status;

test('ends all that derives from a host, and leaves the other host of its workload running', async () => {
  const stolen = await root.enroll('web-1');
  const other = await root.enroll('web-2');
  const jwt = await stolen.mintJwt('orders');
  const workload = await stolen.obtain('auth/spiffe/login', { jwt });
  const peer = await other.obtain('auth/spiffe/login', { jwt: await other.mintJwt('orders') });
  const batch = await workload.obtain('auth/token/create-orphan', { type: 'batch' });
  const accounts = await Promise.all(
    [workload, batch, peer].map((client) => client.ask<Account>('database/creds/app')),
  );
  const serial = await batch.ask('pki/issue/web', { common_name: 'a' }, 'data.serial_number');
  const secretId = await batch.issueSecretId('jobs');
  const headers = buildConsoleHeaders('session', await startConsoleSession(node.http, workload.token));
  const clients = [stolen, workload, batch, root.with({ token: '', headers }), other, peer];
  const counts = { tokens: 2, leases: 2, secret_ids: 2, certificates: 1 };
  expect(await root.ask('sys/containment/contain', { principal: 'web-1', dry_run: true })).toMatchObject({
    ending: { counts },
    handed_over_count: 3,
  });
  expect(await Promise.all(clients.map((client) => client.works()))).not.toContain(false);
  await root.block('web-1');
  expect(await Promise.all(clients.map((client) => client.works()))).toEqual([false, false, false, false, true, true]);
  expect(await logInStatus('spiffe/login', { jwt })).toBe(403);
  const status = await root.waitForScan('web-1');
  expect(status).toMatchObject({ waiting: [], ending: { total: 0 }, revoked: counts, review: { total: 0 } });
  expect(listPaths(status.valid_elsewhere)).toEqual(['spiffe/role/hosts/mintjwt']);
  expect(status.containment.paths).toContain('auth/approle/role/web-1');
  expect(await Promise.all(accounts.map(canConnect))).toEqual([false, false, true]);
  expect(await root.ask(`pki/cert/${serial}`, undefined, 'data.revocation_time')).toBeGreaterThan(0);
  expect(await logInStatus('approle/login', secretId)).toBe(400);
  expect((await root.send('sys/metrics')).text).toContain('lockstep_containments{state="contained"} 1');
});

test('a lease names its holder, and stays listed while its database refuses the revocation', async () => {
  const role = { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' };
  await root.ask('database/roles/stuck', { ...role, revocation_statements: 'SELECT 1/0' });
  const workload = await root.obtain('auth/spiffe/login', { jwt: await (await root.enroll('web-3')).mintJwt('stuck') });
  const { lease_id, data } = JSON.parse((await workload.send('database/creds/stuck')).text);
  const holder = { entity_id: await workload.lookUp('entity_id'), host_entity_name: 'web-3' };
  const principal = await root.block(data.username);
  await expect
    .poll(() => root.readStatus(principal))
    .toMatchObject({
      waiting: [expect.stringContaining('database')],
      revoked: { leases: 0 },
      ending: { items: [{ id: lease_id }] },
    });
  expect(await root.ask('sys/leases/lookup', { lease_id })).toMatchObject({ credential_name: data.username, holder });
  expect((await root.send('sys/containment/release', { principal })).text).toContain('still being revoked');
  await root.ask('database/roles/stuck', { ...role, revocation_statements: 'DROP ROLE IF EXISTS "{{name}}"' });
  await root.ask('sys/leases/revoke', { lease_id });
  expect(await root.waitForScan(data.username)).toMatchObject({ revoked: { leases: 1 } });
});

test('lists what was read and changed, also after its replacement, and a release allows only new logins', async () => {
  const principal = 'ann';
  for (const name of ['blue', 'green'])
    await database.query(`CREATE ROLE ${name} LOGIN ADMIN "${database.admin.username}"`);
  await root.ask('database/static-roles/pair', {
    db_name: 'main',
    username: 'blue',
    second_username: 'green',
    rotation_period: '24h',
  });
  await root.ask('transit/keys/app', { exportable: true });
  await Promise.all(['read', 'deleted', 'unread'].map(putSecret));
  const ann = await root.hire(principal);
  const account = await ann.ask<Account>('database/static-creds/pair');
  for (const path of ['secret/data/read', 'secret/data/deleted', 'transit/export/encryption-key/app'])
    await ann.ask(path);
  await ann.ask('sys/policies/acl/planted', { policy: '# none' });
  const batch = await ann.obtain('auth/token/create-orphan', { type: 'batch' });
  const status = await root.contain(principal);
  expect(listPaths(status.replace)).toEqual([
    'database/static-creds/pair',
    'secret/data/deleted',
    'secret/data/read',
    'transit/export/encryption-key/app',
  ]);
  expect(listPaths(status.review)).toEqual(['sys/policies/acl/planted']);
  expect(status.logins).toEqual(['auth/userpass/users/ann']);
  await root.rotateAccounts(principal);
  expect(await canConnect(account)).toBe(false);
  await putSecret('read');
  await root.ask('secret/metadata/deleted', 'DELETE');
  await root.ask('transit/keys/app/rotate', {});
  await root.ask('auth/userpass/users/ann/password', { password: 'new' });
  expect(listPaths((await root.contain(principal)).replace)).toEqual(listPaths(status.replace));
  expect(await logInStatus('userpass/login/ann', { password: 'new' })).toBe(403);
  await root.ask('sys/containment/release', { principal });
  const again = await root.obtain('auth/userpass/login/ann', { password: 'new' });
  expect([await again.works(), await batch.works()]).toEqual([true, false]);
  await root.block(principal, { since: '0s' });
  expect([await again.works(), await batch.works()]).toEqual([false, false]);
});

test("lists credentials that cannot be revoked, each for its role's maximum TTL", async () => {
  await root.ask('sys/mounts/ssh', { type: 'ssh' });
  const public_key = await root.ask('ssh/config/ca', { key_type: 'ed25519' }, 'data.public_key');
  await root.ask('ssh/roles/app', { key_type: 'ca', allow_user_certificates: true, allowed_users: '*', max_ttl: '3h' });
  await root.ask('pki/roles/unstored', { allow_any_name: true, key_type: 'ec', no_store: true, max_ttl: '2h' });
  await root.ask('identity/oidc/key/app', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.ask('identity/oidc/role/app', { key: 'app', ttl: '1h' });
  const host = await root.enroll('signer');
  await host.ask('ssh/sign/app', { public_key, valid_principals: 'app' });
  await host.ask('pki/issue/unstored', { common_name: 'a' });
  const token = await host.ask('identity/oidc/token/app', undefined, 'data.token');
  const { valid_elsewhere, containment, gaps } = await root.contain('signer');
  const toHours = (time: string | null): number =>
    Math.round((Date.parse(time ?? '') - Date.parse(containment.contained_time)) / 3_600_000);
  expect(valid_elsewhere.items.map(({ kind, valid_until }) => `${kind} ${toHours(valid_until)}`)).toEqual([
    'identity-token 1',
    'certificate 2',
    'ssh-certificate 3',
  ]);
  expect(gaps).toEqual([]);
  expect(await root.ask('identity/oidc/introspect', { token }, 'active')).toBe(false);
});

test('lists what the batch token of a token without an entity has read', async () => {
  await putSecret('hidden');
  const leaked = await root.obtain('auth/token/create', { policies: 'all', display_name: 'leaked' });
  await (await leaked.obtain('auth/token/create', { type: 'batch', display_name: 'other' })).ask('secret/data/hidden');
  const { replace, gaps } = await root.contain(leaked.token);
  expect([gaps, listPaths(replace)]).toEqual([[], ['secret/data/hidden']]);
});

test('offboarding spares what a person handed over, and a later containment can widen it', async () => {
  const admin = await root.hire('admin');
  const early = await admin.enroll('early');
  node.advance(5 * 60_000);
  const clients = [
    admin,
    await admin.obtain('auth/token/create'),
    await admin.obtain('auth/token/create-orphan'),
    early,
  ];
  const check = (): Promise<boolean[]> => Promise.all(clients.map((client) => client.works()));
  expect(await root.contain('admin', { since: '0s' })).toMatchObject({
    spared: { counts: { tokens: 2, secret_ids: 1 } },
  });
  expect(await check()).toEqual([false, false, true, true]);
  clients.push(await early.obtain('auth/approle/login', await early.issueSecretId('early')));
  await root.block('admin', { since: '3m' });
  expect(await check()).toEqual([false, false, false, true, true]);
  await root.block('admin', { since: '' });
  await root.block('admin', { since: '0s' });
  expect(await check()).not.toContain(true);
});

test('a contained SPIFFE ID or secret ID stops only itself', async () => {
  const host = await root.enroll('web-4');
  const workload = await host.obtain('auth/spiffe/login', { jwt: await host.mintJwt('billing') });
  const issued = await root.ask<Record<string, string>>('auth/approle/role/web-4/secret-id', { num_uses: 1 });
  const twin = await root.obtain('auth/approle/login', { role_id: 'web-4-id', secret_id: issued['secret_id'] });
  await root.block(issued['secret_id_accessor'] ?? '');
  expect((await root.contain('spiffe://example.org/billing')).notes.join()).toContain('Peers accept the SVIDs');
  expect([await workload.works(), await twin.works()]).toEqual([false, false]);
  await expect(host.mintX509('billing')).rejects.toThrow('is contained');
  await host.mintJwt('orders');
});

test('deleting, merging or enabling the entity undoes nothing, and neither does an import', async () => {
  const merged = await root.enroll('merged');
  const kept = await root.enroll('kept');
  const deleted = await root.enroll('deleted');
  const orphan = await merged.obtain('auth/token/create-orphan');
  const createEntity = (name: string): Promise<string> => root.ask('identity/entity', { name }, 'data.id');
  const first = await createEntity('first');
  const second = await createEntity('second');
  await root.ask('identity/entity/merge', { to_entity_id: first, from_entity_ids: [await merged.lookUp('entity_id')] });
  const credentials = [{ hmac: 'ab'.repeat(32), accessor: 'imported', created_ms: 1, expires_ms: 0, num_uses: 0 }];
  const importSecretId = (): Promise<unknown> =>
    root.ask('auth/approle/import/secret-ids/deleted', { hmac_secret: 'key', credentials });
  await importSecretId();
  await Promise.all([root.contain('first'), root.contain('deleted')]);
  await root.ask('identity/entity/name/first', { disabled: false });
  await root.ask('identity/entity/merge', { to_entity_id: second, from_entity_ids: [first] });
  await root.ask('identity/entity/name/deleted', 'DELETE');
  await importSecretId();
  expect((await root.send('auth/approle/role/deleted/secret-id?list=true')).text).not.toContain('imported');
  for (const role of ['merged', 'deleted'])
    expect(await logInStatus('approle/login', await root.issueSecretId(role))).toBe(403);
  expect([await orphan.works(), await deleted.works(), await kept.works()]).toEqual([false, false, true]);
  expect(await root.readStatus('deleted')).toMatchObject({ containment: { state: 'contained' } });
});

test('closes subscriptions, stops webhooks, and publishes an event', async () => {
  const thief = await root.enroll('listener');
  const batch = await thief.obtain('auth/token/create-orphan', { type: 'batch' });
  await using stolen = await startWebhookReceiver();
  await using honest = await startWebhookReceiver();
  await batch.ask('sys/events/webhooks/stolen', { ...stolen.fields, event_types: 'kv*' });
  await root.ask('sys/events/webhooks/honest', honest.fields);
  const subscribers = await Promise.all([thief, batch].map(({ token }) => subscribeToEvents(node, 'kv*', token)));
  await putSecret('before');
  for (const subscriber of subscribers) await subscriber.next();
  await expect.poll(stolen.names).toEqual(['before']);
  await root.block('listener');
  await putSecret('after');
  for (const subscriber of subscribers) await expect(subscriber.next()).rejects.toThrow('ended');
  await expect.poll(honest.names).toEqual(['before', 'contain', 'after']);
  expect(listPaths((await root.waitForScan('listener')).review)).toEqual(['sys/events/webhooks/stolen']);
  expect(stolen.names()).toEqual(['before']);
  await root.ask('sys/events/webhooks/honest', 'DELETE');
});

test('deactivates the ACME account of a stolen binding key', async () => {
  const path = `${node.http}/v1/pki`;
  await root.ask('pki/config/cluster', { path });
  await root.ask('pki/config/acme', { enabled: true, eab_policy: 'always-required' });
  const eab = await (await root.enroll('acme')).ask<{ id: string; key: string }>('pki/acme/new-eab', {});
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
      await root.with({ headers: { 'content-type': 'application/jose+json' } }).send('pki/acme/new-account', body)
    ).text;
  };
  expect(await register()).toContain('"valid"');
  await root.contain('acme');
  expect(await register()).toContain('deactivated');
});

test("needs sudo, and force for the caller's own token", async () => {
  await root.ask('sys/policy/no-sudo', { policy: 'path "*" { capabilities = ["read", "update"] }' });
  const weak = await root.enroll('weak', 'no-sudo');
  const self = await root.enroll('self');
  for (const action of ['contain', 'status', 'release'])
    expect((await weak.send(`sys/containment/${action}`, { principal: 'self' })).status).toBe(403);
  expect((await weak.send('sys/containment')).status).toBe(403);
  expect(
    (await self.ask<ContainmentPreview>('sys/containment/contain', { principal: 'self', dry_run: true })).blocks_caller,
  ).toBe(true);
  await expect(self.block('self')).rejects.toThrow('set force');
  await self.block('self', { force: true });
  expect(await self.works()).toBe(false);
});

test('works on a full disk and in a locked namespace, and ends with the namespace', async () => {
  await root.ask('sys/namespaces/team', {});
  const team = root.with({ namespace: 'team/' });
  const readGauge = async (): Promise<string | undefined> =>
    /^lockstep_containments\{state="contained"\} \d+/m.exec((await root.send('sys/metrics')).text)?.[0];
  await expect.poll(async () => (await root.send('sys/metrics')).text).toContain('containments{state="ending"} 0');
  const before = await readGauge();
  const tenant = await team.obtain('auth/token/create', { policies: 'default' });
  await root.ask('sys/namespaces/api-lock/lock/team', {});
  const setFreeBytes = async (bytes: number, status: number): Promise<void> => {
    node.freeBytes = bytes;
    await expect.poll(() => root.send('secret/data/probe', { data: {} })).toMatchObject({ status });
  };
  onTestFinished(() => setFreeBytes(2 ** 40, 200));
  await setFreeBytes(node.config.disk.stopFreeBytes - 1, 507);
  const { containment, revoked } = await team.contain(tenant.token);
  expect([revoked.tokens, containment.contained_by]).toEqual([1, '(ancestor namespace)']);
  expect(await team.ask('sys/containment')).toEqual({ containments: [containment], next: '' });
  expect((await root.send('sys/containment/status', { principal: containment.id })).status).toBe(404);
  await setFreeBytes(2 ** 40, 200);
  await root.ask('sys/namespaces/api-lock/unlock/team', {});
  await root.ask('sys/namespaces/team', 'DELETE');
  await expect.poll(readGauge).toBe(before);
});

test('lists containments in pages', async () => {
  const { containments } = await root.ask<ContainmentList>('sys/containment');
  const { next } = await root.ask<ContainmentList>('sys/containment?limit=2');
  expect(await root.ask(`sys/containment?after=${next}`)).toEqual({ containments: containments.slice(2), next: '' });
});

test('a restore keeps a containment, repeats its scan, and reports its gap', async () => {
  const principal = 'restored';
  await root.ask('sys/policy/shop', {
    policy: JSON.stringify({
      path: Object.fromEntries(
        ['secret/data/shop/*', 'database/creds/app'].map((path) => [path, { capabilities: ['read'] }]),
      ),
    }),
  });
  const host = await root.enroll(principal, 'shop');
  await host.ask('database/creds/app');
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  await root.contain(principal, { reason: 'stolen' });
  await root.ask('sys/containment/release', { principal });
  await root.ask('sys/storage/raft/snapshot', bytes);
  expect(await host.works()).toBe(false);
  await expect.poll(async () => (await root.readStatus(principal)).waiting.join()).toContain('lease resume');
  await root.ask('sys/leases/resume', {});
  const status = await root.waitForScan(principal);
  expect(status).toMatchObject({
    containment: { reason: 'stolen', state: 'contained' },
    gaps: expect.arrayContaining([expect.stringContaining('(rollback)')]),
  });
  await root.ask('sys/containment/release', { principal });
  expect(await logInStatus('approle/login', await root.issueSecretId(principal))).toBe(200);
});
