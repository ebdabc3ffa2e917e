import { setTimeout as pause } from 'node:timers/promises';
import { type RealPostgresql, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import type { Advisory, Place } from './place.fixture.ts';

const leases = 100;
/** Concurrent requests, kept low enough to avoid long waits for the connection pool. */
const atOnce = 10;
/** Time allowed for an election and for dropping all database users serially on a loaded machine. */
const goneWithinMs = 120_000;

async function manyTimes(ask: () => Promise<unknown>): Promise<void> {
  for (let done = 0; done < leases; done += atOnce) await Promise.all(Array.from({ length: atOnce }, ask));
}

/** Polls until the predicate holds or the timeout expires. Returns the last value. */
async function readUntil<T>(read: () => Promise<T>, isSo: (value: T) => boolean): Promise<T> {
  const deadline = performance.now() + goneWithinMs;
  let value = await read();
  while (!isSo(value) && performance.now() < deadline) {
    await pause(50);
    value = await read();
  }
  return value;
}

/** Returns the number of leases under a path, or undefined if the request fails. */
async function leasesBelow(place: Place, path: string): Promise<number | undefined> {
  const answer = await place.ask('LIST', `sys/leases/lookup/${path}`).catch(() => undefined);
  if (answer?.status === 404) return 0;
  const { keys } = (answer?.body['data'] ?? {}) as { readonly keys?: readonly string[] };
  return keys?.length;
}

/** Mounts a database engine and an auth method with `leaseCount` leases each. Returns the mount names. */
async function mountBoth(place: Place, database: RealPostgresql): Promise<readonly [string, string]> {
  const [engine, method] = [place.fresh('database'), place.fresh('people')];
  await place.must('POST', `sys/mounts/${engine}`, { type: 'database' });
  await place.must('POST', `${engine}/config/main`, {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `${database.connectionUrl}?sslmode=disable`,
    allowed_roles: '*',
    ...database.admin,
  });
  await place.must('POST', `${engine}/roles/app`, {
    db_name: 'main',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`],
    // Slow down revocation so that the leader can be killed partway through.
    revocation_statements: ['SELECT pg_sleep(0.2)', 'DROP ROLE IF EXISTS "{{name}}"'],
  });
  await place.must('POST', `sys/auth/${method}`, { type: 'approle' });
  const role = { role_id: method, bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
  await place.must('POST', `auth/${method}/role/web`, role);
  await manyTimes(() => place.must('GET', `${engine}/creds/app`));
  await manyTimes(() => place.must('POST', `auth/${method}/login`, { role_id: method }, ''));
  return [engine, method];
}

/** Returns a mount's status from `sys/mounts`, or undefined if the request fails. */
async function standing(place: Place, engine: string): Promise<'open' | 'closing' | 'gone' | undefined> {
  const answer = await place.ask('GET', 'sys/mounts').catch(() => undefined);
  if (answer?.status !== 200) return undefined;
  const { [`${engine}/`]: mount } = answer.body as { readonly [path: string]: { readonly closing?: boolean } };
  return mount === undefined ? 'gone' : mount.closing === true ? 'closing' : 'open';
}

/** Advisories for revoking a mount's credentials on unmount. */
export const unmountAdvisories: readonly Advisory[] = [
  {
    name: 'revokes all leases before removing a mount, even if the leader is killed (CVE-2020-7220, CVE-2026-42186)',
    outcome: async (place) => {
      const database = await startPostgresql();
      try {
        const [engine, method] = await mountBoth(place, database);
        const accounts = async (): Promise<number> =>
          (await database.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-%'`)).length;
        const left = async (): Promise<readonly unknown[]> => [
          await accounts(),
          await leasesBelow(place, `${engine}/creds/app`),
          await leasesBelow(place, `auth/${method}/login`),
        ];
        const before = await left();
        await place.must('DELETE', `sys/auth/${method}`);
        // The response may be lost when the leader is killed.
        const unmounted = place.ask('DELETE', `sys/mounts/${engine}`).catch(() => undefined);
        await readUntil(accounts, (count) => count < leases);
        const meanwhile = [
          await standing(place, engine),
          await place.status('GET', `${engine}/creds/app`),
          await place.status('POST', `sys/mounts/${engine}`, { body: { type: 'database' } }),
        ];
        const startAgain = await place.killLeader();
        const isHalfDone = (await accounts()) > 0;
        await startAgain();
        await readUntil(
          () => standing(place, engine),
          (now) => now === 'gone',
        );
        const whenGone = await accounts();
        await unmounted;
        const after = await readUntil(left, (counts) => counts.every((count) => count === 0));
        return [before, meanwhile, isHalfDone, whenGone, after, await place.status('DELETE', `sys/mounts/${engine}`)];
      } finally {
        await database.stop();
      }
    },
    expected: [[leases, leases, leases], ['closing', 404, 400], true, 0, [0, 0, 0], 204],
  },
];
