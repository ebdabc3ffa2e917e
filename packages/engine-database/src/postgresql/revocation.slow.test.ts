import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { database as databaseEngine } from '../engine.ts';
import { deletedConnectionStoragePrefix } from '../keys.ts';
import { type AccountHarness, createAccountHarness, type Login } from '../test-servers/account-harness.fixture.ts';
import { type PostgresqlTestServer, startPostgresql } from '../test-servers/postgresql.fixture.ts';

let server: PostgresqlTestServer;
beforeAll(async () => {
  server = await startPostgresql();
  await server.query(`
    CREATE ROLE super LOGIN SUPERUSER PASSWORD 'admin-password';
    CREATE ROLE noinherit LOGIN CREATEROLE NOINHERIT PASSWORD 'admin-password';
    CREATE ROLE staff; GRANT staff TO lockstep, noinherit WITH ADMIN OPTION;
    CREATE TABLE orders (id serial); GRANT SELECT ON orders TO staff;
    GRANT ALL ON orders_id_seq TO lockstep WITH GRANT OPTION; GRANT CREATE ON SCHEMA public TO PUBLIC`);
  await server.query('CREATE DATABASE other OWNER lockstep');
});
afterAll(() => server.stop());

const create = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;
const reassign = 'REASSIGN OWNED BY "{{name}}" TO staff; DROP OWNED BY "{{name}}"; DROP ROLE "{{name}}"';
const setRole = `${create} IN ROLE staff; ALTER ROLE "{{name}}" SET ROLE staff`;

function setUp(username = 'lockstep'): Promise<AccountHarness> {
  return createAccountHarness({
    plugin_name: 'postgresql-database-plugin',
    connection_url: server.connectionUrl,
    ...server.admin,
    username,
  });
}

async function connect(login: Login, database = 'postgres'): Promise<pg.Client> {
  const client = new pg.Client({ host: '127.0.0.1', port: server.port, database, ...login });
  client.on('error', () => undefined);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function expectDropped({ user }: Login): Promise<void> {
  expect(await server.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [user])).toEqual([]);
}

async function expectNoAccess(login: Login, session: pg.Client): Promise<void> {
  await expect(session.query('SELECT 1')).rejects.toThrow(/terminat|not queryable|ECONNRESET|EPIPE/);
  await expect(connect(login)).rejects.toThrow(/not permitted to log in|authentication failed/);
}

test.for([
  { name: 'is in the administrator role', admin: 'super', creation: `${create} IN ROLE super` },
  {
    name: 'was granted the administrator role',
    admin: 'super',
    creation: `CREATE USER "{{name}}" PASSWORD '{{password}}'; GRANT super TO "{{name}}"`,
  },
  // Covers the problem described in https://github.com/hashicorp/vault/pull/8668
  { name: 'assumed another role', creation: setRole, revocation: 'DROP ROLE IF EXISTS "{{name}}"' },
  { name: 'has a NOINHERIT administrator', admin: 'noinherit', creation: setRole },
  {
    name: 'has default privileges',
    admin: 'super',
    creation: `${create}; ALTER DEFAULT PRIVILEGES FOR ROLE "{{name}}" GRANT SELECT ON TABLES TO staff`,
  },
  // Covers the problem described in https://github.com/hashicorp/vault/issues/1535
  { name: 'may use a sequence', creation: `${create}; GRANT USAGE ON orders_id_seq TO "{{name}}"` },
  // Covers the problem described in https://github.com/hashicorp/vault/issues/1994
  { name: 'has privileges only through a group', creation: `${create} IN ROLE staff` },
  { name: 'may connect to another database', creation: `${create}; GRANT CONNECT ON DATABASE other TO "{{name}}"` },
  { name: 'has a temporary table', sql: 'CREATE TEMP TABLE scratch ()' },
  { name: 'locks its own catalog row', sql: `BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'mine'` },
])('drops a connected account that $name', async ({ admin, creation = create, revocation, sql = 'SELECT 1' }) => {
  const engine = await setUp(admin);
  const login = await engine.issue(creation, revocation);
  const session = await connect(login);
  await session.query(sql);
  await engine.revokeAll();
  await expectNoAccess(login, session);
  await expectDropped(login);
});

describe.each(['super', 'lockstep'])('with the administrator %s', (admin) => {
  test.for(['', 'DROP ROLE "{{name}}"', 'NONSENSE'])(
    'removes access if "%s" fails, then uses corrected statements',
    async (revocation) => {
      const engine = await setUp(admin);
      const login = await engine.issue(create, revocation);
      const session = await connect(login);
      await session.query('CREATE TABLE results ()');
      await expect(engine.revokeAll()).rejects.toMatchObject({ code: 'failed-precondition' });
      await expectNoAccess(login, session);
      await engine.request('write', 'roles/app', { revocation_statements: reassign });
      await engine.revokeAll();
      await expectDropped(login);
      await server.query('DROP TABLE results');
    },
  );

  test('revokes privileges in another database, but keeps data there', async () => {
    const engine = await setUp(admin);
    const login = await engine.issue(create);
    const owner = await connect({ user: admin, password: server.admin.password }, 'other');
    await owner.query(`GRANT CREATE ON SCHEMA public TO "${login.user}"`);
    await (await connect(login, 'other')).query('CREATE TABLE results ()');
    await expect(engine.revokeAll()).rejects.toThrow('owns objects in the database "other"');
    await owner.query('DROP TABLE results');
    await engine.revokeAll();
    await expectDropped(login);
  });
});

test('removes access before a revocation statement hangs', async () => {
  const engine = await setUp();
  const login = await engine.issue(create, 'SELECT pg_sleep(600)');
  const session = await connect(login);
  const controller = new AbortController();
  const revoking = databaseEngine.revoke?.(engine.call({ signal: controller.signal }), engine.leases()[0]!);
  const sleeping = `SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'`;
  await expect.poll(() => server.query(sleeping)).toHaveLength(1);
  await expectNoAccess(login, session);
  controller.abort();
  await expect(revoking).rejects.toMatchObject({ code: 'unavailable' });
});

test('revokes through a SECURITY DEFINER function if the administrator has no privileges', async () => {
  await server.query(`CREATE ROLE caller LOGIN PASSWORD 'admin-password';
    CREATE FUNCTION drop_account(name text) RETURNS void SECURITY DEFINER LANGUAGE plpgsql
    AS $$ BEGIN EXECUTE format('DROP ROLE %I', name); END $$`);
  const engine = await setUp();
  const login = await engine.issue(create, `SELECT drop_account('{{name}}')`);
  await connect(login);
  await engine.request('write', 'config/db', { username: 'caller' });
  await engine.revokeAll();
  await expectDropped(login);
});

test('ends the lease of an account whose creation failed', async () => {
  const engine = await setUp();
  await expect(engine.issue(`${create}; GRANT SELECT ON not_yet TO "{{name}}"`, reassign)).rejects.toThrow('not_yet');
  expect(engine.leases()).toHaveLength(1);
  await engine.revokeAll();
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/9018
test.for(['', reassign])('ends the lease of an account that was dropped manually, with "%s"', async (revocation) => {
  const engine = await setUp();
  await server.query(`DROP ROLE "${(await engine.issue(create, revocation)).user}"`);
  await expect(engine.revokeAll()).resolves.toBeUndefined();
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/4846
test.for(['delete', 'write'] as const)(
  "uses the lease's statements after a %s removes the role from the connection",
  async (operation) => {
    const engine = await setUp();
    const login = await engine.issue(create, reassign);
    await (await connect(login)).query(`CREATE TABLE after_${operation} ()`);
    await engine.request(operation, 'roles/app', { db_name: 'elsewhere', revocation_statements: 'NONSENSE' });
    await engine.revokeAll();
    await expectDropped(login);
  },
);

test.for([
  ['write', { allowed_roles: 'other' }],
  ['delete', {}],
] as const)(
  "ignores a role's new statements after a %s of the connection withdraws it",
  async ([operation, fields]) => {
    const engine = await setUp();
    const login = await engine.issue(create);
    await engine.request(operation, 'config/db', fields);
    const statement = `CREATE ROLE backdoor_${operation}`;
    await engine.request('write', 'roles/app', { renew_statements: statement, revocation_statements: statement });
    await expect(engine.renew(engine.leases()[0] ?? expect.unreachable())).rejects.toMatchObject({
      code: 'failed-precondition',
    });
    await engine.revokeAll();
    await expectDropped(login);
    await expectDropped({ ...login, user: `backdoor_${operation}` });
  },
);

// PostgreSQL prefers a user-defined function or operator to the built-in one if its argument types match more exactly
// (CVE-2018-1058).
test("does not run an account's functions as the administrator", async () => {
  const engine = await setUp('super');
  const login = await engine.issue(create);
  const session = await connect(login);
  await session.query(`
    CREATE SEQUENCE calls;
    CREATE FUNCTION lower(name) RETURNS text LANGUAGE sql AS $$ SELECT nextval('public.calls')::text $$;
    CREATE FUNCTION trap(oid, regclass) RETURNS bool LANGUAGE sql AS $$ SELECT nextval('public.calls') > 0 $$;
    CREATE OPERATOR = (FUNCTION = trap, LEFTARG = oid, RIGHTARG = regclass)`);
  onTestFinished(async () => {
    await server.query(`DROP OWNED BY "${login.user}"`);
  });
  await engine.revokeAll().catch(() => undefined);
  expect(await server.query('SELECT is_called FROM calls')).toEqual([{ is_called: false }]);
  await expect(engine.revokeAll()).rejects.toThrow('owns objects');
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/9420
test('retains a deleted connection only to revoke its leases', async () => {
  const engine = await setUp();
  const logins = [await engine.issue(create), await engine.issue(create)];
  await engine.request('delete', 'config/db');
  await expect(engine.request('read', 'config/db')).rejects.toMatchObject({ code: 'not-found' });
  await expect(engine.issue(create)).rejects.toThrow('failed to find entry for connection');
  const [first = expect.unreachable()] = engine.leases();
  await engine.revoke(first);
  await engine.revoke(first);
  await engine.revokeAll();
  for (const login of logins) await expectDropped(login);
  expect(engine.call().state.get(`${deletedConnectionStoragePrefix}db`)).toBeUndefined();
});

test('discards a deleted connection whose leases are never revoked', async () => {
  const engine = await setUp();
  await engine.issue(create);
  await engine.request('delete', 'config/db');
  engine.advance(40 * 24 * 3_600_000);
  await engine.runDue();
  await expect(engine.revokeAll()).rejects.toThrow('failed to find entry for connection');
});

test('warns about a new address while leases exist', async () => {
  const engine = await setUp();
  const login = await engine.issue(`${create}; GRANT USAGE ON orders_id_seq TO "{{name}}"`);
  const moved = await engine.request('write', 'config/db', {
    connection_url: server.connectionUrl.replace(/postgres$/, 'other'),
  });
  expect(moved.warnings).toEqual([expect.stringContaining('revoked at the new address')]);
  await engine.revokeAll();
  await expectDropped(login);
  expect(await engine.request('write', 'config/db', { connection_url: server.connectionUrl })).toEqual({});
});

test('disables every orphaned account even if none can be dropped', async () => {
  const engine = await setUp();
  const logins = [await engine.issue(create), await engine.issue(create, 'SELECT 1')];
  await engine.revokeAll();
  for (const { user } of logins)
    await server.query(`ALTER ROLE "${user}" LOGIN; CREATE SCHEMA AUTHORIZATION "${user}"`);
  engine.advance(600_000);
  await expect(engine.runDue()).rejects.toThrow('owns objects');
  for (const login of logins) await expect(connect(login)).rejects.toThrow('not permitted to log in');
});
