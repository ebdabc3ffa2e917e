// The writes that wait for the standby, with one node in each region and a real PostgreSQL. The tests run in order.
import { connect, createServer } from 'node:net';
import type { AppliedOutcome, Client, JsonObject, Operation } from '@lockstep/client/client';
import { openClient } from '@lockstep/client/grpc-client';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { requireStringField } from '../support/require-string-field.ts';
import { RegionCluster } from './region-cluster.fixture.ts';

const resources = new AsyncDisposableStack();
const notReplicated = [expect.stringMatching(/^not replicated: standby region "west"/)];
/** The addresses from which the database was called. */
const callers = new Set<string | undefined>();
let cluster: RegionCluster;
let postgresql: PostgresqlTestServer;
let east: Client;
let west: Client;

const send = (operation: Operation, path: string, data?: JsonObject): Promise<AppliedOutcome> =>
  requestOrThrow(east, [operation, path, data]);
const createToken = async (): Promise<string> =>
  requireStringField((await send('write', 'auth/token/create', { policies: ['default'] })).auth ?? {}, 'client_token');
const readRegion = async (name: string): Promise<JsonObject> =>
  [(await send('read', 'sys/regions')).data['regions']]
    .flat()
    .map(Object)
    .find((region) => region.name === name);

/** Returns the port of a proxy that adds each client of the database to `callers`. */
async function openDatabaseProxy(): Promise<number> {
  const proxy = createServer((client) => {
    callers.add(client.remoteAddress);
    const server = connect(postgresql.port, '127.0.0.1');
    client
      .on('error', () => server.destroy())
      .pipe(server.on('error', () => client.destroy()))
      .pipe(client);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  resources.defer(() => void proxy.close());
  return Object(proxy.address()).port;
}

async function reconnect(): Promise<void> {
  cluster.network.heal();
  await cluster.waitUntil('the standby to catch up', async () => {
    const { warnings } = await send('delete', 'sys/policies/acl/none');
    return warnings === undefined;
  });
}

beforeAll(async () => {
  postgresql = resources.adopt(await startPostgresql(), (server) => server.stop());
  const url = postgresql.connectionUrl.replace(String(postgresql.port), String(await openDatabaseProxy()));
  cluster = resources.use(await RegionCluster.start({ sizes: { east: 1, west: 1 }, settings: { request_workers: 1 } }));
  east = cluster.openClient('east', { fallbackAddresses: [] });
  west = cluster.openClient('west', { fallbackAddresses: [] });
  await reconnect();
  for (const type of ['transit', 'database']) await send('write', `sys/mounts/${type}`, { type });
  await send('write', 'transit/keys/app');
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: url, allowed_roles: '*' };
  await send('write', 'database/config/db', { ...connection, ...postgresql.admin });
  const creation = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
  await send('write', 'database/roles/app', { db_name: 'db', creation_statements: creation, default_ttl: '10s' });
  await postgresql.query(`CREATE ROLE fixed LOGIN PASSWORD 'old' ADMIN ${postgresql.admin.username}`);
  await send('write', 'database/static-roles/fixed', { db_name: 'db', username: 'fixed', rotation_period: '5s' });
});

afterAll(() => resources.disposeAsync());

test('the standby calls no database unless a client asks it to', async () => {
  const { data } = await send('read', 'database/creds/app');
  const readPassword = async (): Promise<unknown> =>
    (await send('read', 'database/static-creds/fixed')).data['password'];
  const before = await readPassword();
  await cluster.waitUntil('an expiry and a rotation', async () => {
    const users = await postgresql.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [data['username']]);
    return users.length === 0 && (await readPassword()) !== before;
  });
  expect([...callers]).toEqual([cluster.getNode('east-1').source]);
  await requestOrThrow(west, ['read', 'database/creds/app']);
  expect(callers).toContain(cluster.getNode('west-1').source);
});

test('reports whether each region unseals alone, and keeps its last seal', async () => {
  cluster.network.isolate('east-kms');
  // Members reuse a recent result.
  await cluster.waitUntil('a failed check', async () => (await readRegion('east'))['can_unseal_alone'] === false);
  expect(await readRegion('west')).toMatchObject({ can_unseal_alone: true, seals: ['west'] });
  const report = await cluster.run('lockstep doctor || true');
  expect(report).toContain('region east is not known to unseal alone');
  expect(report).toContain('region west unseals alone');
  cluster.network.heal();
  expect(await east.request('delete', 'sys/seals/west')).toMatchObject({
    kind: 'refused',
    message: expect.stringContaining('the last seal of region "west"'),
  });
  await cluster.run('lockstep seal remove west --force', cluster.getNode('east-1'));
  expect((await send('read', 'sys/seals')).data['keys']).not.toContain('west');
  await send('write', 'sys/seals/west');
});

test('without the standby, ordinary writes succeed, revocations warn, and keys need a waiver', async () => {
  const token = await createToken();
  const other = await createToken();
  cluster.network.cut();
  // These writes precede the detection of the failure, so a wait would end with a warning or an error.
  const ordinary = await Promise.all([
    send('write', 'secret/data/app', { data: { a: 'b' } }),
    send('write', 'auth/token/create'),
    send('write', 'transit/encrypt/app', { plaintext: 'aGVsbG8=' }),
    send('read', 'database/creds/app'),
  ]);
  expect(ordinary.flatMap(({ warnings = [] }) => warnings)).toEqual([]);
  // The second request finds nothing to revoke.
  for (let round = 0; round < 2; round++)
    expect((await send('write', 'auth/token/revoke', { token })).warnings).toEqual(notReplicated);
  const { grpcAddress } = cluster.getNode('east-1');
  const grpc = openClient({ addresses: [grpcAddress], caFile: cluster.caFile, token: cluster.token });
  expect(await grpc.token.revoke({ token: other }).finally(() => grpc.close())).toMatchObject({
    warnings: notReplicated,
  });
  expect(await cluster.run('lockstep policy delete none 2>&1', cluster.getNode('east-1'))).toContain(
    'WARNING! not replicated',
  );
  const paths = ['transit/keys/app/rotate', 'database/rotate-root/db'];
  for (const path of paths)
    expect(await east.request('write', path)).toMatchObject({ kind: 'refused', code: 'failed-precondition' });
  expect(await east.request('write', 'sys/rekey/update', { key: 'AAAA', nonce: 'none' })).toMatchObject({
    kind: 'refused',
    message: expect.stringContaining('is unreachable or lags'),
  });
  await send('write', 'sys/regions/waiver', { ttl: '1h' });
  for (const path of paths) expect((await send('write', path)).warnings).toEqual(notReplicated);
  await send('delete', 'sys/regions/waiver');
  expect(await east.request('write', 'transit/keys/new')).toMatchObject({ kind: 'refused' });
  await reconnect();
});

test('without the standby, a CA rotates, a password waits, and both report the cause until it returns', async () => {
  const readConditions = async (): Promise<unknown> => (await send('read', 'sys/mount-conditions')).data['conditions'];
  const readWarnings = async (path: string): Promise<unknown> => (await send('read', path)).warnings;
  await send('write', 'sys/mounts/spiffe', { type: 'spiffe' });
  const config = { key_lifetime: '10s', bundle_refresh_hint: '1s', jwt_signing_algorithm: 'ES256' };
  await send('write', 'spiffe/config', { trust_domain: 'example.org', ...config });
  await send('write', 'spiffe/role/web', { template: '/web', ttl: '2s' });
  const endMs = Date.parse(requireStringField((await send('read', 'spiffe/rotation')).data, 'issuer_expiration'));
  cluster.network.cut();
  await cluster.waitUntil('the first CA to expire', () => Date.now() > endMs);
  await send('write', 'spiffe/role/web/mintjwt', { audience: 'api' });
  const conditions = [
    { path: 'spiffe/', condition: 'ca-not-replicated' },
    { path: 'database/', condition: 'awaiting-standby' },
  ];
  await expect.poll(readConditions).toEqual(expect.arrayContaining(conditions));
  await expect.poll(() => readWarnings('spiffe/rotation')).toEqual(notReplicated);
  expect(await readWarnings('database/static-roles/fixed')).toEqual([expect.stringContaining('"west" is unreachable')]);
  await reconnect();
  await expect.poll(readConditions).toEqual([]);
  await expect.poll(() => readWarnings('database/static-roles/fixed')).toBeUndefined();
  await send('delete', 'sys/mounts/spiffe');
});

test('confirmed revocations, keys and passwords survive a promotion', async ({ annotate }) => {
  const revoked: string[] = [];
  const ciphertexts: string[] = [];
  let isCut = false;
  /** Repeats `step` until it has run once after the cut. */
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    for (let isLast = false; !isLast; await step()) isLast = isCut;
  };
  const revoke = async (): Promise<void> => {
    const token = await createToken();
    // The standby must have the token, or it would be invalid there without the revocation.
    await send('delete', 'sys/policies/acl/none');
    const outcomes = [
      await send('write', 'auth/token/revoke', { token }),
      await send('write', 'auth/token/revoke', { token }),
    ];
    if (outcomes.some(({ warnings }) => warnings === undefined)) revoked.push(token);
  };
  const rotateKey = async (): Promise<void> => {
    if ((await east.request('write', 'transit/keys/app/rotate')).kind !== 'applied') return;
    const { data } = await send('write', 'transit/encrypt/app', { plaintext: 'aGVsbG8=' });
    ciphertexts.push(requireStringField(data, 'ciphertext'));
  };
  const rotateRoot = (): Promise<unknown> => east.request('write', 'database/rotate-root/db');
  const load = Promise.all([...Array.from({ length: 8 }, () => revoke), rotateKey, rotateRoot].map(repeat));
  await cluster.waitUntil('some load', () => revoked.length >= 40 && ciphertexts.length >= 3);
  cluster.network.cut();
  isCut = true;
  await load;
  await cluster.getNode('east-1').stop('SIGKILL');
  await cluster.run('ssh west-1 lockstep region promote -f /etc/lockstep/cluster.yaml --yes-primary-is-stopped');
  await cluster.waitUntilSettled('west', cluster.listNodes('west'));
  for (const token of revoked)
    expect(await west.request('read', 'auth/token/lookup-self', {}, { token })).toMatchObject({ code: 'denied' });
  for (const ciphertext of ciphertexts) await requestOrThrow(west, ['write', 'transit/decrypt/app', { ciphertext }]);
  for (const path of ['database/creds/app', 'database/static-creds/fixed']) {
    const { data } = await requestOrThrow(west, ['read', path]);
    await postgresql.logIn(requireStringField(data, 'username'), requireStringField(data, 'password'));
  }
  await annotate(`${revoked.length} revocations and ${ciphertexts.length} key versions survived`);
});
