// The relay outlives its tokens and leases. Lifetimes pass in real time, so the tests run concurrently.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTeam } from '../integration/access/access-grants/team.fixture.ts';
import { containPrincipal, startContainment } from '../integration/access/containment/containment.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { waitUntil } from '../support/wait.ts';
import {
  createAppRole,
  createRole,
  findAccount,
  getRoleName,
  openSession,
  prepareCluster,
  startRelay,
  startTlsPostgresql,
  type TestRelay,
  type TlsPostgresql,
} from './relay.fixture.ts';

let node: TestNode;
let database: TlsPostgresql;

beforeAll(async () => {
  [node, database] = await Promise.all([startTestNode({ hasKv: true }), startTlsPostgresql()]);
  await prepareCluster(node.client);
});
afterAll(async () => {
  await node.close();
  await database.stop();
});

const createRoleFor = (role: { readonly [name: string]: string }): Promise<string> =>
  createRole(node.client, database.connection, role);
const findCurrent = ({ relay }: TestRelay): string | undefined =>
  relay.status().accounts.find(({ current }) => current)?.username;
const waitForChange = (relay: TestRelay, from = findCurrent(relay)): Promise<string> =>
  waitUntil(() => findCurrent(relay) !== from && findCurrent(relay), 'a new account');
const waitForAccounts = (path: string, expected: readonly string[]): Promise<boolean> =>
  waitUntil(async () => String(await database.listAccounts(path)) === String(expected), `only ${String(expected)}`);
const createToken = (settings: object): Promise<string> =>
  node.client.write('auth/token/create', { policies: ['relay'], ...settings }, 'auth.client_token');

describe.concurrent('a dynamic role', () => {
  test.for([
    ['lease', { default_ttl: '6s', max_ttl: '16s' }, {}],
    ['token', { default_ttl: '1h' }, { token_ttl: '6s', token_max_ttl: '16s' }],
    ['periodic token', { default_ttl: '1h' }, { token_period: '6s', token_explicit_max_ttl: '16s' }],
    ['batch token', { default_ttl: '1h' }, { token_type: 'batch', token_ttl: '16s' }],
  ] as const)('is replaced halfway through the maximum lifetime of its %s', async ([, role, token]) => {
    const path = await createRoleFor(role);
    {
      await using relay = await startRelay(node, path, await createAppRole(node.client, token));
      const startMs = performance.now();
      const first = await openSession(relay.url);
      const second = await waitForChange(relay);
      expect(performance.now() - startMs).toBeGreaterThan(5_000);
      // The first account has outlived its first TTL, and is still valid.
      await first.client.query('SELECT 1');
      expect(await findAccount(relay.url)).toBe(second);
      await first.client.end();
      await waitUntil(async () => !(await database.listAccounts(path)).includes(first.account));
      // The third account is due when the first token and lease have ended.
      await waitForChange(relay, await waitForChange(relay, second));
      expect(await findAccount(relay.url)).not.toBe(second);
      expect(relay.logged.filter((line) => !line.startsWith('new connections'))).toEqual([]);
    }
    expect(await database.listAccounts(path)).toEqual([]);
  });

  test('closes an old connection between transactions, and an unfinished transaction only at the end', async () => {
    const path = await createRoleFor({ default_ttl: '50s', max_ttl: '50s' });
    await using relay = await startRelay(node, path);
    const endsAtMs = Date.parse(relay.relay.status().accounts[0]!.ends!) - Date.now() + performance.now();
    const [idle, busy, unfinished] = await Promise.all([0, 1, 2].map(() => openSession(relay.url)));
    await unfinished!.client.query('BEGIN');
    // Each statement follows the one before at once, as a pool's first statement follows its ping.
    const work = (async () => {
      for (;;) await busy!.client.query('SELECT pg_sleep(0.05)');
    })().catch((error: unknown) => ({ error, atMs: performance.now() }));

    const idleEnd = await idle!.lost;
    expect(idleEnd.error).toMatchObject({ code: '57P01', message: expect.stringContaining('account is ending') });
    // The last 5% are 2.5 s. The relay waits for a second of silence in their first half.
    expect(idleEnd.atMs).toBeGreaterThan(endsAtMs - 1_550);
    expect((await work).atMs).toBeGreaterThan(endsAtMs - 1_300);
    expect((await unfinished!.lost).atMs).toBeGreaterThan(endsAtMs - 50);
    await waitUntil(() => relay.relay.status().connections_total.interrupted === 3);
  });

  test("replaces a revoked account at the database's first refusal, and the client does not notice", async () => {
    const path = await createRoleFor({ default_ttl: '1h' });
    await using relay = await startRelay(node, path, await createAppRole(node.client));
    const first = await findAccount(relay.url);
    await node.client.write(`sys/leases/revoke-prefix/${path}`, { sync: true });
    await waitForAccounts(path, []);
    expect(await findAccount(relay.url)).not.toBe(first);
  });

  test('closes the connections of a contained principal, even if the database does not', async () => {
    const path = await createRoleFor({ default_ttl: '1h' });
    const { findEntity, login } = await createAppRole(node.client);
    await using relay = await startRelay(node, path, { login, checkIntervalMs: 500 });
    const session = await openSession(relay.url);
    // Lockstep's own account cannot end the sessions of a superuser.
    await database.query(`ALTER ROLE "${session.account}" SUPERUSER`);
    await startContainment(node.client, await findEntity());
    await session.lost;
    await expect(findAccount(relay.url)).rejects.toThrow(/lockstep relay: cannot log in at auth\/approle\/login/);
    expect(relay.relay.status()).toMatchObject({ accounts: [], error: expect.stringContaining('cannot log in') });
  });

  test('keeps its connections through an outage of the cluster, until the lease expires', async () => {
    const own = await startTestNode();
    await prepareCluster(own.client);
    const path = await createRole(own.client, database.connection, { default_ttl: '10s', max_ttl: '1h' });
    await using relay = await startRelay(own, path, { checkIntervalMs: 200 });
    const startMs = performance.now();
    const session = await openSession(relay.url);
    await own.stop();
    await waitUntil(() => relay.logged.some((line) => line.startsWith('cannot renew')));
    await session.client.query('SELECT 1');
    expect(await findAccount(relay.url)).toBe(session.account);
    expect((await session.lost).atMs - startMs).toBeGreaterThan(8_000);
    await own.open();
    await own.waitUntilServing();
    await waitForChange(relay, session.account);
    expect(await findAccount(relay.url)).not.toBe(session.account);
    await relay.relay.close();
    await own.close();
  });

  test('with a given token, keeps one account until the token ends, and then gives up', async () => {
    const path = await createRoleFor({ default_ttl: '1h' });
    await using relay = await startRelay(node, path, {
      token: await createToken({ ttl: '5s', explicit_max_ttl: '12s' }),
    });
    const session = await openSession(relay.url);
    await waitUntil(() => relay.logged.some((line) => /the token for .* cannot be extended beyond/.test(line)));
    expect(relay.relay.status()).toMatchObject({ next_change: null, accounts_total: 1 });
    await session.client.query('SELECT 1');
    expect(await relay.ended).toMatch(/the token is (at the end of its lifetime|missing, has expired)/);
    await waitForAccounts(path, []);
  });

  test('leaves a given token valid, with its usual TTL', async () => {
    const token = await createToken({ ttl: '1h' });
    await (await startRelay(node, await createRoleFor({}), { token })).relay.close();
    expect(await node.client.write('auth/token/lookup', { token }, 'data.ttl')).toBeLessThanOrEqual(3_600);
  });

  test('serves temporary access until it ends', async () => {
    const path = await createRoleFor({ default_ttl: '1h' });
    const team = await createTeam(node.client, path);
    await team.grant({ ttl: '60s' });
    await using relay = await startRelay(node, path, {
      token: await team.mia.read('auth/token/lookup-self', 'data.id'),
    });
    const session = await openSession(relay.url);
    await waitUntil(() => relay.logged.some((line) => /the access for .* cannot be extended beyond/.test(line)));
    await waitForAccounts(path, [session.account]);
    await session.client.query('SELECT 1');
    expect(await relay.ended).toMatch(/permission denied/);
    await session.lost;
    await waitForAccounts(path, []);
  });

  test('refuses a token whose uses it would exhaust', async () => {
    const starting = startRelay(node, await createRoleFor({}), { token: await createToken({ num_uses: 10 }) });
    await expect(starting).rejects.toThrow('a relay cannot use a token with a use limit');
  });

  test('fails at the start, and leaves no account, if the account cannot log in', async () => {
    const path = await createRoleFor({ creation_statements: `CREATE ROLE "{{name}}" PASSWORD '{{password}}'` });
    await expect(startRelay(node, path)).rejects.toThrow(/cannot log in to the database of .*not permitted to log in/);
    expect(await database.listAccounts(path)).toEqual([]);
  });
});

describe.concurrent('a static role', () => {
  async function createStaticRole(settings: object): Promise<string> {
    const name = getRoleName(await createRoleFor({}));
    await database.query(`CREATE ROLE ${name} LOGIN; GRANT ${name} TO lockstep WITH ADMIN OPTION`);
    await node.client.write(`database/static-roles/${name}s`, { db_name: name, username: name, ...settings });
    return `database/static-creds/${name}s`;
  }

  test('follows a manual rotation, and keeps the open connections', async () => {
    const path = await createStaticRole({ rotation_period: '1h' });
    await using relay = await startRelay(node, path);
    const session = await openSession(relay.url);
    await node.client.write(`database/rotate-role/${getRoleName(path)}`);
    expect(await findAccount(relay.url)).toBe(session.account);
    await session.client.query('SELECT 1');
    expect(relay.relay.status()).toMatchObject({ accounts_total: 2, connections_total: { failed: 0 } });
  });

  test('follows scheduled rotations beyond the end of its token, until its principal is contained', async () => {
    const path = await createStaticRole({ rotation_period: '5s' });
    const { findEntity, login } = await createAppRole(node.client, { token_ttl: '4s', token_max_ttl: '8s' });
    await using relay = await startRelay(node, path, { login });
    const session = await openSession(relay.url);
    await waitUntil(() => relay.relay.status().accounts_total >= 4);
    await findAccount(relay.url);
    await session.client.query('SELECT 1');
    await containPrincipal(node.client, await findEntity());
    await session.lost;
    await expect(findAccount(relay.url)).rejects.toThrow('cannot log in at auth/approle/login');
  });

  test('closes its connections when its token expires, and no login succeeds', async () => {
    const path = await createStaticRole({ rotation_period: '1h' });
    const { name, secretId, login } = await createAppRole(node.client, { token_ttl: '6s', token_max_ttl: '6s' });
    await using relay = await startRelay(node, path, { login });
    await openSession(relay.url);
    await node.client.write(`auth/approle/role/${name}/secret-id/destroy`, { secret_id: secretId });
    await waitUntil(() => relay.relay.status().accounts.length === 0, 'the end of the account');
    await expect(findAccount(relay.url)).rejects.toThrow('cannot log in at auth/approle/login');
  });
});
