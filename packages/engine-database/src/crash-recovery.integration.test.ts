import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { database } from './engine.ts';
import { type PostgresqlTestServer, startPostgresql } from './test-servers/postgresql.fixture.ts';

// Simulates a request, node or connection failure at each step. Afterwards, only accounts with active leases may exist.

let server: PostgresqlTestServer;
let engine: EngineHarness;
beforeAll(async () => {
  server = await startPostgresql();
});
afterAll(async () => {
  await engine.close();
  await server.stop();
});
beforeEach(async () => {
  await engine?.close();
  engine = tryEngine(database, { random: randomBytes, startMs: Date.now() });
  await engine.request('write', 'config/pg', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: server.connectionUrl,
    ...server.admin,
    allowed_roles: '*',
  });
  await engine.request('write', 'roles/app', {
    db_name: 'pg',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
});

const listAccounts = async (): Promise<readonly unknown[]> =>
  (await server.query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-trial-%'`)).map(({ rolname }) => rolname);
const aborted = { signal: AbortSignal.abort() };
const lease = { id: 'trial/x', expiresMs: 4_102_444_800_000 as never };

/**
 * The points at which a node can crash during a credential request, each with a function that runs the request that
 * far.
 */
const steps: readonly (readonly [string, () => Promise<unknown>])[] = [
  ['before the lease was recorded', () => engine.decide('read', 'creds/app')],
  ['after the lease was recorded', async () => engine.record(await engine.decide('read', 'creds/app'))],
  [
    'during the database call',
    async () => {
      const decision = await engine.decide('read', 'creds/app');
      engine.record(decision);
      await decision.effect?.(engine.call({ ...aborted, lease })).catch(() => undefined);
    },
  ],
  [
    'after the account was created',
    async () => {
      const decision = await engine.decide('read', 'creds/app');
      engine.record(decision);
      await decision.effect?.(engine.call({ lease }));
    },
  ],
];

test.each(steps)('a request interrupted %s leaves no account after lease revocation', async (_, run) => {
  const payloads: Uint8Array[] = [];
  const decide = engine.decide;
  engine = {
    ...engine,
    decide: async (...request) => {
      const decision = await decide(...request);
      if (decision.lease !== undefined) payloads.push(decision.lease.payload);
      return decision;
    },
  };
  await run();
  const [payload = expect.unreachable()] = payloads;
  const activeLease = {
    id: 'trial/x',
    payload,
    isRenewable: true,
    issuedMs: engine.call().now,
    expiresMs: engine.nowMs(),
  };
  // Revoke twice, as if the leader crashed before recording the first revocation.
  await database.revoke?.(engine.call(), activeLease);
  await engine.revoke(activeLease);
  expect(await listAccounts()).toEqual([]);
});

test('a revocation that does not reach the database can be retried', async () => {
  await engine.request('read', 'creds/app');
  const [activeLease = expect.unreachable()] = engine.leases();
  await expect(database.revoke?.(engine.call(aborted), activeLease)).rejects.toMatchObject({ code: 'unavailable' });
  expect(await listAccounts()).toHaveLength(1);
  await engine.revoke(activeLease);
  expect(await listAccounts()).toEqual([]);
});

test('an interrupted renewal leaves the account intact', async () => {
  await engine.request('read', 'creds/app');
  const [activeLease = expect.unreachable()] = engine.leases();
  const request = { ...activeLease, incrementSeconds: 60 };
  await expect(database.renew?.(engine.call(aborted), request)).rejects.toMatchObject({ code: 'unavailable' });
  expect(await listAccounts()).toHaveLength(1);
  await engine.revoke(activeLease);
});

test.each([
  ['before the database is updated', false],
  ['after the database was updated', true],
])('a rotation interrupted %s completes with the same password', async (_, isApplied) => {
  const name = isApplied ? 'applied' : 'unapplied';
  await server.query(`CREATE ROLE ${name} LOGIN PASSWORD 'old'`);
  await server.query(`GRANT ${name} TO lockstep WITH ADMIN OPTION`);
  await engine.request('write', 'static-roles/fixed', { db_name: 'pg', username: name, rotation_period: 3600 });
  const before = (await engine.request('read', 'static-creds/fixed')).data;
  const decision = await engine.decide('write', 'rotate-role/fixed');
  engine.record(decision);
  if (isApplied) await decision.effect?.(engine.call());
  const during = (await engine.request('read', 'static-creds/fixed')).data;
  await server.logIn(name, during?.['password'] as string);
  engine.advance(10_000);
  expect(await engine.runDue()).toContain('static-role/fixed');
  const { data } = await engine.request('read', 'static-creds/fixed');
  expect(data?.['password']).not.toBe(before?.['password']);
  // This test does not log in, because the rotation itself verifies the new password.
  expect(data).toMatchObject({ username: name, ttl: 3600 });
});
