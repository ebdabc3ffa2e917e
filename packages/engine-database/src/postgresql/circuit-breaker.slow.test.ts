import type { EngineHarness } from '@lockstep/contract/try-engine';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { configureEngine, readCredentials } from '../test-servers/credential-lifecycle.fixture.ts';
import { FaultInjectingProxy } from '../test-servers/fault-proxy.fixture.ts';
import { type PostgresqlTestServer, startPostgresql } from '../test-servers/postgresql.fixture.ts';

const createRole = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
const refusal = { code: 'unavailable', message: expect.stringContaining('connection "db" is unavailable') };
let server: PostgresqlTestServer;

beforeAll(async () => {
  server = await startPostgresql();
});
afterAll(() => server.stop());

/** Configures an engine with a pool of one connection, which passes through a proxy. */
async function start(): Promise<{ readonly engine: EngineHarness; readonly proxy: FaultInjectingProxy }> {
  const proxy = await FaultInjectingProxy.open(server.port);
  onTestFinished(() => proxy.close());
  const connection = {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${proxy.port}/postgres?connect_timeout=2`,
    max_open_connections: 1,
    ...server.admin,
  };
  return { engine: await configureEngine(connection, { creation_statements: createRole }), proxy };
}

/** Withholds the server's responses until the returned function is called. */
function hang(proxy: FaultInjectingProxy): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  proxy.beforeResponse = () => promise;
  return resolve;
}

test('refuses calls to a hung database, and keeps only the lease whose statement was sent', async () => {
  const { engine, proxy } = await start();
  await readCredentials(engine);
  const resume = hang(proxy);
  // The first request sends its statement. The others wait for its connection.
  const outcomes = await Promise.allSettled([1, 2, 3].map(() => readCredentials(engine)));
  expect(outcomes).toMatchObject([1, 2, 3].map(() => ({ reason: { code: 'unavailable' } })));
  const leases = engine.leases();
  expect(leases).toHaveLength(2);

  await expect(readCredentials(engine)).rejects.toMatchObject(refusal);
  for (const lease of leases) await expect(engine.revoke(lease)).rejects.toMatchObject(refusal);
  expect(engine.leases()).toEqual(leases);

  const listAccounts = (): Promise<unknown> => server.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-%'`);
  expect(await listAccounts()).toHaveLength(2);
  resume();
  await expect.poll(() => Promise.all(leases.map((lease) => engine.revoke(lease)))).toHaveLength(2);
  expect(await listAccounts()).toEqual([]);
  await server.logIn(...(await readCredentials(engine)));
});

test.for(['reset/db', 'config/db'])('closes after a write to %s', async (path) => {
  const { engine, proxy } = await start();
  await proxy.close();
  await expect.poll(() => readCredentials(engine).catch((error: unknown) => error)).toMatchObject(refusal);
  await engine.request(
    'write',
    path,
    path === 'config/db' ? { max_open_connections: 2, verify_connection: false } : {},
  );
  await expect(readCredentials(engine)).rejects.toThrow(/^PostgreSQL at .* can't be reached/);
  expect(engine.leases()).toEqual([]);
});

test('leaves no lease if the login is refused', async () => {
  const { engine } = await start();
  await engine.request('write', 'config/db', { password: 'wrong-password', verify_connection: false });
  await expect(readCredentials(engine)).rejects.toThrow(/password authentication failed/);
  expect(engine.leases()).toEqual([]);
});

test('stays closed while other roles fail or occupy the pool', async () => {
  const { engine } = await start();
  // SQLSTATE 57014 is that of a statement timeout, which counts as `unavailable`.
  const failing = ['SELECT nonsense', `DO $$ BEGIN RAISE SQLSTATE '57014'; END $$`];
  for (const statement of failing) {
    await engine.request('write', 'roles/bad', { db_name: 'db', creation_statements: statement });
    for (let attempt = 0; attempt < 5; attempt++)
      await expect(readCredentials(engine, 'creds/bad')).rejects.toThrow(/returned an error/);
  }
  expect(engine.leases()).toHaveLength(10);
  await engine.request('write', 'roles/slow', {
    db_name: 'db',
    creation_statements: [createRole, 'SELECT pg_sleep(4)'],
  });
  const issued = await Promise.all([readCredentials(engine, 'creds/slow'), readCredentials(engine)]);
  for (const credentials of issued) await server.logIn(...credentials);
});
