import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { type EngineHarness, type TryEngineOptions, tryEngine } from '@lockstep/contract/try-engine';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { database } from './engine.ts';
import { type PostgresqlTestServer, startPostgresql } from './test-servers/postgresql.fixture.ts';

let server: PostgresqlTestServer;
const engines: EngineHarness[] = [];
beforeAll(async () => {
  server = await startPostgresql();
});
afterEach(async () => {
  for (const engine of engines.splice(0)) await engine.close();
});
afterAll(async () => {
  await server.stop();
});

const createStatement = `CREATE ROLE "{{name}}" WITH LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;

/** Creates an engine with the connection `pg` and the role `app`. */
async function setUpEngine(options: Partial<TryEngineOptions> = {}): Promise<EngineHarness> {
  const engine = tryEngine(database, { random: randomBytes, mountPath: 'database/', startMs: Date.now(), ...options });
  engines.push(engine);
  await engine.request('write', 'config/pg', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: server.connectionUrl,
    ...server.admin,
    allowed_roles: 'app,static*',
  });
  await engine.request('write', 'roles/app', {
    db_name: 'pg',
    creation_statements: [createStatement],
    default_ttl: '1h',
    max_ttl: '24h',
  });
  return engine;
}

interface Login {
  readonly username: string;
  readonly password: string;
}

async function logIn({ username, password }: Login): Promise<string> {
  const client = new pg.Client({
    host: '127.0.0.1',
    port: server.port,
    database: 'postgres',
    user: username,
    password,
  });
  try {
    await client.connect();
    const { rows } = await client.query('SELECT current_user AS name');
    return rows[0].name;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    await client.end();
  }
}

function extractLogin({ data }: Reply): Login {
  const { username, password } = data ?? {};
  if (typeof username !== 'string' || typeof password !== 'string')
    throw new Error('the response contains no credentials');
  return { username, password };
}
const issue = async (engine: EngineHarness): Promise<Login> => extractLogin(await engine.request('read', 'creds/app'));
const readExpiry = async (username: string): Promise<number> => {
  const [row] = await server.query('SELECT rolvaliduntil AS at FROM pg_roles WHERE rolname = $1', [username]);
  return row?.['at'] instanceof Date ? row['at'].getTime() : Number.NaN;
};

test('creates a working account, extends it on renewal and drops it on revocation', async () => {
  const engine = await setUpEngine();
  const login = await issue(engine);
  expect(login.username).toMatch(/^v-trial-app-[A-Za-z0-9]{20}-\d{10}$/);
  expect(await logIn(login)).toBe(login.username);

  const [lease] = engine.leases();
  expect(await readExpiry(login.username)).toBeGreaterThanOrEqual(lease!.expiresMs);
  await engine.renew(lease!, 7200);
  const [renewed] = engine.leases();
  expect(renewed!.expiresMs).toBe(engine.nowMs() + 7_200_000);
  expect(await readExpiry(login.username)).toBeGreaterThanOrEqual(renewed!.expiresMs);

  await engine.revoke(renewed!);
  expect(await logIn(login)).toMatch(/password authentication failed/);
  expect(await server.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [login.username])).toEqual([]);
  // Revocation is idempotent.
  await engine.revoke(renewed!);
});

test('drops an account that has privileges and terminates its sessions', async () => {
  const engine = await setUpEngine();
  await server.query('CREATE TABLE IF NOT EXISTS books (title text)');
  await server.query('GRANT ALL ON books TO lockstep WITH GRANT OPTION');
  await engine.request('write', 'roles/app', {
    creation_statements: `${createStatement}; GRANT SELECT ON books TO "{{name}}";`,
  });
  const { username, password } = await issue(engine);
  const client = new pg.Client({
    host: '127.0.0.1',
    port: server.port,
    database: 'postgres',
    user: username,
    password,
  });
  const ended = new Promise((resolve) => {
    client.on('error', resolve);
  });
  await client.connect();
  expect((await client.query('SELECT count(*) FROM books')).rows).toEqual([{ count: '0' }]);
  await engine.revoke(engine.leases()[0]!);
  expect(String(await ended)).toMatch(/terminat/);
  expect(await server.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [username])).toEqual([]);
});

test('disables an account that owns objects instead of dropping them, and explains the fix', async () => {
  const engine = await setUpEngine();
  await server.query('GRANT CREATE ON SCHEMA public TO PUBLIC');
  const { username, password } = await issue(engine);
  const client = new pg.Client({
    host: '127.0.0.1',
    port: server.port,
    database: 'postgres',
    user: username,
    password,
  });
  client.on('error', () => undefined);
  await client.connect();
  await client.query('CREATE TABLE work_of_months (x int)');
  await client.end();
  await expect(engine.revoke(engine.leases()[0]!)).rejects.toThrow(/owns objects in the database.*REASSIGN OWNED/);
  expect(await logIn({ username, password })).toMatch(/not permitted to log in/);
  expect(await server.query('SELECT * FROM work_of_months')).toEqual([]);
  await server.query('DROP TABLE work_of_months');
  await engine.revoke(engine.leases()[0]!);
});

test('rotates the root password without revealing it', async () => {
  await server.query(`CREATE ROLE second_admin LOGIN CREATEROLE PASSWORD 'first'`);
  const engine = await setUpEngine();
  await engine.request('write', 'config/pg', { username: 'second_admin', password: 'first' });
  await engine.request('write', 'rotate-root/pg');
  expect(await logIn({ username: 'second_admin', password: 'first' })).toMatch(/password authentication failed/);
  const login = await issue(engine);
  expect(await logIn(login)).toBe(login.username);
  expect(JSON.stringify(await engine.request('read', 'config/pg'))).not.toContain('first');
  await engine.revoke(engine.leases()[0]!);
});

test("rotates a static role's password every period", async () => {
  await server.query(`CREATE ROLE legacy LOGIN PASSWORD 'old'`);
  await server.query('GRANT legacy TO lockstep WITH ADMIN OPTION');
  const engine = await setUpEngine();
  await engine.request('write', 'static-roles/static1', { db_name: 'pg', username: 'legacy', rotation_period: '1h' });
  const read = async (): Promise<Login> => extractLogin(await engine.request('read', 'static-creds/static1'));
  const first = await read();
  expect(await logIn(first)).toBe('legacy');
  expect((await engine.request('read', 'static-creds/static1')).data).toMatchObject({
    ttl: 3600,
    rotation_period: 3600,
  });
  expect(await engine.runDue()).toEqual([]);
  engine.advance(3_600_000);
  expect(await engine.runDue()).toContain('static-role/static1');
  const second = await read();
  expect(second.password).not.toBe(first.password);
  expect(await logIn(first)).toMatch(/password authentication failed/);
  expect(await logIn(second)).toBe('legacy');
  await engine.request('write', 'rotate-role/static1');
  expect((await read()).password).not.toBe(second.password);
});

test('alternates between two accounts, so that a password survives one rotation', async () => {
  for (const name of ['app_a', 'app_b']) {
    await server.query(`CREATE ROLE ${name} LOGIN PASSWORD 'old'`);
    await server.query(`GRANT ${name} TO lockstep WITH ADMIN OPTION`);
  }
  const engine = await setUpEngine();
  const role = { db_name: 'pg', username: 'app_a', second_username: 'app_b', rotation_schedule: '0 * * * *' };
  await engine.request('write', 'static-roles/static2', role);
  const read = async (): Promise<Login> => extractLogin(await engine.request('read', 'static-creds/static2'));
  const first = await read();
  engine.advance(3_600_000);
  await engine.runDue();
  const second = await read();
  expect([first.username, second.username]).toEqual(['app_a', 'app_b']);
  expect([await logIn(first), await logIn(second)]).toEqual(['app_a', 'app_b']);
  engine.advance(3_600_000);
  await engine.runDue();
  expect((await read()).username).toBe('app_a');
  expect(await logIn(first)).toMatch(/password authentication failed/);
  expect(await logIn(second)).toBe('app_b');
});

test('rotates the root password automatically after its period', async () => {
  await server.query(`CREATE ROLE third_admin LOGIN CREATEROLE PASSWORD 'first'`);
  const engine = await setUpEngine();
  const connection = { username: 'third_admin', password: 'first', rotation_period: '1h' };
  await engine.request('write', 'config/pg', connection);
  engine.advance(1_800_000);
  // Rewriting the same period does not postpone the rotation.
  await engine.request('write', 'config/pg', { rotation_period: '1h' });
  expect(await engine.runDue()).not.toContain('connection/pg');
  engine.advance(1_800_000);
  expect(await engine.runDue()).toContain('connection/pg');
  expect(await logIn({ username: 'third_admin', password: 'first' })).toMatch(/password authentication failed/);
  expect(await logIn(await issue(engine))).toMatch(/^v-trial-app/);
  await engine.revoke(engine.leases()[0]!);
});

test('keeps issuing credentials during an interrupted root rotation, then completes it', async () => {
  await server.query(`CREATE ROLE fourth_admin LOGIN CREATEROLE PASSWORD 'first'`);
  const engine = await setUpEngine();
  await engine.request('write', 'config/pg', { username: 'fourth_admin', password: 'first' });
  const decision = await engine.decide('write', 'rotate-root/pg');
  engine.record(decision);
  // Simulate a crash after the database is updated but before the result is recorded.
  await decision.effect?.(engine.call());
  expect(await logIn({ username: 'fourth_admin', password: 'first' })).toMatch(/password authentication failed/);
  expect(await logIn(await issue(engine))).toMatch(/^v-trial-app/);
  engine.advance(10_000);
  expect(await engine.runDue()).toEqual(['connection/pg']);
  expect(await logIn(await issue(engine))).toMatch(/^v-trial-app/);
  for (const lease of engine.leases()) await engine.revoke(lease);
});

test('drops orphaned accounts and no others', async () => {
  const engine = await setUpEngine();
  const leased = await issue(engine);
  // Simulate a create call that reaches the database after its lease has ended.
  const late = await engine.decide('read', 'creds/app');
  const created = late.effect?.(engine.call({ lease: { id: 'gone', expiresMs: engine.call().now } }));
  const orphan = extractLogin(((await created) ?? expect.unreachable()).reply as Reply);
  await server.query(`CREATE ROLE "v-token-app-aaaaaaaaaaaaaaaaaaaa-1797523900"`);
  // A second connection to the same server must not drop the accounts that were leased through the first.
  const other = { plugin_name: 'postgresql-database-plugin', connection_url: server.connectionUrl, ...server.admin };
  await engine.request('write', 'config/other', other);
  engine.advance(600_000);
  expect([...(await engine.runDue())].sort()).toEqual(['sweep/other', 'sweep/pg']);
  const names = await server.query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%' ORDER BY rolname`);
  expect(names.map(({ rolname }) => rolname)).toEqual(['v-token-app-aaaaaaaaaaaaaaaaaaaa-1797523900', leased.username]);
  expect(await logIn(orphan)).toMatch(/password authentication failed/);
  await engine.revoke(engine.leases()[0]!);
});

test('rejects a static role for a nonexistent account and does not store it', async () => {
  const engine = await setUpEngine();
  const request = engine.request('write', 'static-roles/static2', {
    db_name: 'pg',
    username: 'noone',
    rotation_period: 60,
  });
  await expect(request).rejects.toThrow(/error setting credentials: .*"noone"/);
  await expect(engine.request('read', 'static-roles/static2')).rejects.toMatchObject({ code: 'not-found' });
});

test("testing a role reports each step's statements and leaves no account", async () => {
  const engine = await setUpEngine();
  const result = await engine.request('write', 'try/pg/app');
  expect(result.data).toMatchObject({
    success: true,
    steps: [{ step: 'create', error: '' }, {}, { step: 'check ownership' }, {}, {}, { step: 'verify revocation' }],
  });
  const output = JSON.stringify(result.data);
  expect(output).toContain('CREATE ROLE');
  expect(output).toContain(`PASSWORD '[secret]'`);
  expect(await server.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-trial-app-%'`)).toEqual([]);

  await server.query(`CREATE ROLE powerless LOGIN PASSWORD 'x'`);
  await engine.request('write', 'config/pg', { username: 'powerless', password: 'x' });
  const { data } = await engine.request('write', 'try/pg/app');
  expect(data).toMatchObject({
    success: false,
    steps: [{ step: 'create', error: expect.stringMatching(/permission denied to create role.*CREATEROLE/) }],
  });
});

test("resets session settings changed by a role's statements", async () => {
  const engine = await setUpEngine();
  const readOnly = 'SET default_transaction_read_only = on';
  await engine.request('write', 'roles/app', { creation_statements: [createStatement, readOnly] });
  await issue(engine);
  await issue(engine);
});

test('keeps passwords out of server logs and errors', async () => {
  const engine = await setUpEngine();
  const login = await issue(engine);
  await engine.request('write', 'roles/app', { creation_statements: [createStatement, `NONSENSE '{{password}}'`] });
  const error = await issue(engine).catch((thrown: unknown) => String(thrown));
  expect(error).toMatch(/syntax error at or near "NONSENSE"/);
  expect(server.process.log()).toContain(`CREATE ROLE "${login.username}"`);
  expect(server.process.log()).not.toContain(login.password);
});
