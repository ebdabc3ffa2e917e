import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, createAuthenticatedClient, type LoginConfig, requireApplied } from '@lockstep/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { type DevPostgresql, enableDatabaseEngine } from '@lockstep/dev-cluster/dev-postgresql';
import pg from 'pg';
import { openServiceClients, pollUntil, toText } from './clients.ts';

/** Rows for the demo's summary, and a message for each failed check. */
export interface Findings {
  readonly rows: readonly (readonly [string, string])[];
  readonly failures: readonly string[];
}

interface User {
  readonly username: string;
  readonly password: string;
  readonly leaseId: string;
  /** Whether the lease must exist in the end. It is `unknown` if a renewal or revocation was not acknowledged. */
  lease: 'live' | 'ended' | 'unknown';
}

const credentialsPath = 'database/creds/app';
/** Pause between a service's requests, so that they take little CPU time from the certificates. */
const thinkTimeMs = 1_000;
/** Short, so that the leases that nobody renews expire during the demo. */
const ttlSeconds = 3;
/** Maximum number of leases to keep, so that they fit on one page of a list. */
const liveLeasesMax = 100;
const policy = `
path "${credentialsPath}" { capabilities = ["read"] }
path "sys/leases/renew" { capabilities = ["update"] }
path "sys/leases/revoke" { capabilities = ["update"] }`;

/**
 * Starts services that log in with AppRole and request PostgreSQL users. In turn, a service renews a user's lease,
 * revokes it, or lets it expire. Call `check` after `stop`.
 */
export async function startDatabaseUsers(
  cluster: DevCluster,
  admin: Client,
  postgresql: DevPostgresql,
): Promise<{ readonly stop: () => Promise<unknown>; readonly check: () => Promise<Findings> }> {
  await enableDatabaseEngine(cluster, postgresql);
  await query(postgresql, postgresql.login, 'CREATE TABLE orders AS SELECT 1 AS number');
  const login = await setUpAppRole(admin);
  const users: User[] = [];
  const failures: string[] = [];
  let isStopped = false;
  const services = openServiceClients(cluster, '').map(async (client) => {
    const service = createAuthenticatedClient(client, login);
    for (; !isStopped; await sleep(thinkTimeMs)) failures.push(...(await useNewUser(service, postgresql, users)));
    service.close();
    client.close();
  });
  return {
    stop: () => {
      isStopped = true;
      return Promise.all(services);
    },
    check: async () => {
      const found = await checkUsers(admin, postgresql, users);
      return { rows: found.rows, failures: [...failures, ...found.failures] };
    },
  };
}

async function setUpAppRole(admin: Client): Promise<LoginConfig> {
  const role_id = 'app';
  const secret_id = 'known-on-this-machine-alone';
  for (const [path, data] of [
    ['database/roles/app', { default_ttl: `${ttlSeconds}s` }],
    ['sys/policies/acl/app', { policy }],
    ['sys/auth/approle', { type: 'approle' }],
    ['auth/approle/role/app', { token_policies: 'app', token_ttl: '24h', role_id }],
    ['auth/approle/role/app/custom-secret-id', { secret_id }],
  ] as const)
    requireApplied(await admin.request('write', path, data));
  return { path: 'auth/approle/login', data: () => ({ role_id, secret_id }) };
}

/** Requests a user, adds it to `users` and logs in with it. Returns a message for each failed check. */
async function useNewUser(
  service: Pick<Client, 'request'>,
  postgresql: DevPostgresql,
  users: User[],
): Promise<string[]> {
  const expiryMs = performance.now() + ttlSeconds * 1_000;
  const outcome = await service.request('read', credentialsPath);
  if (outcome.kind !== 'applied' || outcome.lease === undefined) return [];
  const username = toText(outcome.data['username']);
  const password = toText(outcome.data['password']);
  const user: User = { username, password, leaseId: outcome.lease.id, lease: 'ended' };
  const turn = users.push(user) % 3;
  const loginFailures = await checkLogin(postgresql, user);
  // On a busy machine, the lease may have expired before the login.
  if (performance.now() > expiryMs) return [];
  if (turn === 0 && users.length <= 3 * liveLeasesMax) {
    const renewal = await service.request('write', 'sys/leases/renew', { lease_id: user.leaseId, increment: '24h' });
    user.lease = renewal.kind === 'applied' ? 'live' : 'unknown';
  } else if (turn === 1) {
    // Renew the lease first, so that only the revocation can end it.
    await service.request('write', 'sys/leases/renew', { lease_id: user.leaseId, increment: '24h' });
    const sync = users.length % 2 === 0;
    const revocation = await service.request('write', 'sys/leases/revoke', { lease_id: user.leaseId, sync });
    if (revocation.kind !== 'applied') user.lease = 'unknown';
  }
  return loginFailures;
}

/** Waits until PostgreSQL has exactly the users whose leases exist, and then logs in with each live one. */
async function checkUsers(admin: Client, postgresql: DevPostgresql, users: readonly User[]): Promise<Findings> {
  let failures = ['the leases or the PostgreSQL users cannot be listed'];
  let leased: readonly User[] = [];
  await pollUntil(async () => {
    const roles = await query(postgresql, postgresql.login, `SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%'`);
    const leaseIds = await listLeases(admin);
    leased = users.filter(({ leaseId }) => leaseIds.has(leaseId));
    const mismatched = new Set(roles).symmetricDifference(new Set(leased.map(({ username }) => username)));
    failures = [
      ...[...mismatched].map((name) => `${name} has a PostgreSQL user or a lease, but not both`),
      ...(leaseIds.size > leased.length ? ['a lease that no service received has not expired'] : []),
      ...users
        .filter((user) => user.lease === (leased.includes(user) ? 'ended' : 'live'))
        .map(({ username, lease }) => `the lease of ${username} must be ${lease}, and is not`),
    ];
    if (failures.length > 0) await sleep(thinkTimeMs / 4);
    return failures.length === 0;
  });
  for (const user of leased) if (user.lease === 'live') failures.push(...(await checkLogin(postgresql, user)));
  const describe = (count: number, result: string): string => `${count}: ${failures.length > 0 ? 'see below' : result}`;
  return {
    failures,
    rows: [
      ['PostgreSQL users', `${users.length} created`],
      ['users with an ended lease', describe(users.length - leased.length, 'all were dropped')],
      ['users with a valid lease', describe(leased.length, 'all can log in')],
    ],
  };
}

async function listLeases(admin: Client): Promise<ReadonlySet<string>> {
  const outcome = await admin.request('list', `sys/leases/lookup/${credentialsPath}`);
  if (outcome.kind === 'refused' && outcome.code === 'not-found') return new Set();
  return new Set([requireApplied(outcome)['keys']].flat().map((key) => `${credentialsPath}/${toText(key)}`));
}

function checkLogin(postgresql: DevPostgresql, user: User): Promise<string[]> {
  return query(postgresql, user, 'SELECT number FROM orders').then(
    () => [],
    (error: unknown) => [`${user.username} has a lease but cannot log in: ${String(error)}`],
  );
}

/** Runs a statement on a new connection, and returns the first column of the result. */
async function query({ port }: DevPostgresql, login: DevPostgresql['login'], text: string): Promise<string[]> {
  const { username: user, password } = login;
  const client = new pg.Client({ host: '127.0.0.1', port, database: 'postgres', user, password });
  // Revoking a user terminates its connections.
  client.on('error', () => undefined);
  try {
    await client.connect();
    return (await client.query({ text, rowMode: 'array' })).rows.map(([value]) => String(value));
  } finally {
    await client.end();
  }
}
