import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

const leaseCount = 100;
/** Concurrent requests, kept low enough to avoid long waits for the connection pool. */
const concurrency = 10;

async function repeatInBatches(send: () => Promise<unknown>): Promise<void> {
  for (let done = 0; done < leaseCount; done += concurrency)
    await Promise.all(Array.from({ length: concurrency }, send));
}

/** Returns the number of leases under a path, or undefined if the request fails. */
async function countLeases(target: TestClient, path: string): Promise<number | undefined> {
  const response = await target.call('LIST', `sys/leases/lookup/${path}`).catch(() => undefined);
  if (response?.status === 404) return 0;
  const { keys } = (response?.body['data'] ?? {}) as { readonly keys?: readonly string[] };
  return keys?.length;
}

/** Mounts a database engine and an auth method with `leaseCount` leases each. Returns the mount names. */
async function mountWithLeases(target: TestClient, database: PostgresqlTestServer): Promise<readonly [string, string]> {
  const engine = generateUniqueName('database');
  const method = generateUniqueName('people');
  await target.write(`sys/mounts/${engine}`, { type: 'database' });
  await target.write(`${engine}/config/main`, {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `${database.connectionUrl}?sslmode=disable`,
    allowed_roles: '*',
    ...database.admin,
  });
  await database.query('CREATE TABLE revocation_delay AS SELECT 0.5 AS seconds');
  await database.query('GRANT SELECT ON revocation_delay TO PUBLIC');
  await target.write(`${engine}/roles/app`, {
    db_name: 'main',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`],
    // Slow down revocation so that the leader can be killed partway through.
    revocation_statements: ['SELECT pg_sleep(seconds) FROM revocation_delay', 'DROP ROLE IF EXISTS "{{name}}"'],
  });
  await target.write(`sys/auth/${method}`, { type: 'approle' });
  const role = { role_id: method, bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
  await target.write(`auth/${method}/role/web`, role);
  await repeatInBatches(() => target.read<JsonFields>(`${engine}/creds/app`));
  await repeatInBatches(() => target.with({ token: '' }).write(`auth/${method}/login`, { role_id: method }));
  return [engine, method];
}

/** Returns a mount's status from `sys/mounts`, or undefined if the request fails. */
async function getMountStatus(target: TestClient, engine: string): Promise<'open' | 'closing' | 'gone' | undefined> {
  const response = await target.call('GET', 'sys/mounts').catch(() => undefined);
  if (response?.status !== 200) return undefined;
  const { [`${engine}/`]: mount } = response.body as { readonly [path: string]: { readonly closing?: boolean } };
  return mount === undefined ? 'gone' : mount.closing === true ? 'closing' : 'open';
}

/** Regression tests for published vulnerabilities that left credentials valid after an unmount. */
export const unmountAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'revokes all leases before removing a mount, even if the leader is killed (CVE-2020-7220, CVE-2026-42186)',
    isExclusive: true,
    run: async (target, cluster) => {
      const database = await startPostgresql();
      try {
        const [engine, method] = await mountWithLeases(target, database);
        const countUsers = async (): Promise<number> =>
          (await database.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-%'`)).length;
        const countRemaining = async (): Promise<readonly unknown[]> => [
          await countUsers(),
          await countLeases(target, `${engine}/creds/app`),
          await countLeases(target, `auth/${method}/login`),
        ];
        const before = await countRemaining();
        await target.send('DELETE', `sys/auth/${method}`);
        // The response may be lost when the leader is killed.
        const unmounted = target.call('DELETE', `sys/mounts/${engine}`).catch(() => undefined);
        await waitUntil(async () => (await countUsers()) < leaseCount);
        const duringUnmount = [
          await getMountStatus(target, engine),
          await target.status('GET', `${engine}/creds/app`),
          await target.status('POST', `sys/mounts/${engine}`, { body: { type: 'database' } }),
        ];
        const leader = await cluster.waitForLeader();
        await leader.process.kill();
        const isHalfDone = (await countUsers()) > 0;
        await leader.open();
        await leader.waitUntilReady();
        // Some revocations are still slow under the new leader, so a mount that is removed too early leaves users.
        await database.query('UPDATE revocation_delay SET seconds = 0.02');
        await waitUntil(async () => (await getMountStatus(target, engine)) === 'gone');
        const usersAfterUnmount = await countUsers();
        await unmounted;
        await waitUntil(async () => (await countRemaining()).every((count) => count === 0));
        const after = await countRemaining();
        return [
          before,
          duringUnmount,
          isHalfDone,
          usersAfterUnmount,
          after,
          await target.status('DELETE', `sys/mounts/${engine}`),
        ];
      } finally {
        await database.stop();
      }
    },
    expected: [[leaseCount, leaseCount, leaseCount], ['closing', 404, 400], true, 0, [0, 0, 0], 204],
  },
];
