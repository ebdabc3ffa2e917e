import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { comesTrue } from '../../support/wait.ts';
import { clientAt } from '../../support/pki-cluster.ts';
import type { Account } from './account-load.ts';
import type { OutsideDatabase } from './outside-database.ts';

/** Time allowed for pending revocations to finish after the load stops, including retries after the last kill. */
const settledWithinMs = 90_000;
const leasesInPage = 1_000;

export interface CheckedAccounts {
  readonly violations: readonly string[];
  /** Number of accounts with a live lease. Each one that cannot log in is reported as a violation. */
  readonly alive: number;
  /** Number of accounts whose lease expired or was revoked. */
  readonly ended: number;
}

/** Compares the database accounts with the cluster's leases, and logs in with each account that has a live lease. */
export async function checkAccounts(
  of: { readonly cluster: DevCluster; readonly databases: readonly OutsideDatabase[] },
  accounts: readonly Account[],
): Promise<CheckedAccounts> {
  const client = clientAt(of.cluster, of.cluster.nodes, 'http', { deadlineMs: 30_000 });
  try {
    const checked: CheckedAccounts[] = [];
    for (const database of of.databases) {
      const own = accounts.filter((account) => account.database === database.name);
      checked.push(await checkDatabase({ client, database }, own));
    }
    return {
      violations: checked.flatMap(({ violations }) => violations),
      alive: checked.reduce((sum, { alive }) => sum + alive, 0),
      ended: checked.reduce((sum, { ended }) => sum + ended, 0),
    };
  } finally {
    client.close();
  }
}

async function checkDatabase(
  of: { readonly client: Client; readonly database: OutsideDatabase },
  accounts: readonly Account[],
): Promise<CheckedAccounts> {
  const { client, database } = of;
  let violations: readonly string[] = [];
  let leases: ReadonlySet<string> = new Set();
  await comesTrue(settledWithinMs, async () => {
    const inDatabase = new Set(await database.accounts());
    leases = new Set(await leasesOf(client, database.path));
    violations = differences(accounts, { leases, inDatabase });
    return violations.length === 0;
  });
  const alive = accounts.filter(({ leaseId }) => leases.has(leaseId));
  const refused: string[] = [];
  for (const account of alive) {
    const refusal = await database.refusalOf(account);
    if (refusal !== undefined && (await isAlive(client, account)))
      refused.push(`${account.username} has a live lease but cannot log in: ${refusal}`);
  }
  const found = [...violations, ...refused].map((violation) => `${database.name}: ${violation}`);
  return { violations: found, alive: alive.length, ended: accounts.length - alive.length };
}

/** Rechecks a lease after a failed login, since it may have expired after the leases were listed. */
async function isAlive(client: Client, { leaseId }: Account): Promise<boolean> {
  const found = await client.request('write', 'sys/leases/lookup', { lease_id: leaseId });
  return found.kind === 'applied' ? Number(found.data['ttl']) > 0 : found.kind === 'unknown';
}

async function leasesOf(client: Client, path: string): Promise<readonly string[]> {
  const ids: string[] = [];
  for (let after = ''; ; ) {
    const page = await client.request('list', `sys/leases/lookup/${path}`, { after, limit: leasesInPage });
    if (page.kind === 'refused' && page.code === 'not-found') return ids;
    if (page.kind !== 'applied') throw new Error(`the leases can't be listed: ${page.message}`);
    const keys = Array.isArray(page.data['keys']) ? page.data['keys'].map(String) : [];
    ids.push(...keys.map((key) => `${path}/${key}`));
    if (keys.length < leasesInPage) return ids;
    after = keys.at(-1) ?? '';
  }
}

/** Returns one message for each inconsistency between issued accounts, leases and database users. */
export function differences(
  accounts: readonly Account[],
  found: { readonly leases: ReadonlySet<string>; readonly inDatabase: ReadonlySet<string> },
): readonly string[] {
  const { leases, inDatabase } = found;
  const given = new Map(accounts.map((account) => [account.leaseId, account]));
  const alive = new Set(accounts.filter(({ leaseId }) => leases.has(leaseId)).map(({ username }) => username));
  return [
    ...[...inDatabase].filter((name) => !alive.has(name)).map((name) => `${name} is in the database without a lease`),
    ...[...alive]
      .filter((name) => !inDatabase.has(name))
      .map((name) => `${name} has a lease and is not in the database`),
    ...[...leases].filter((id) => !given.has(id)).map((id) => `${id} was never received by a client and has not expired`),
    ...accounts.flatMap(({ username, leaseId, state }) => {
      if (state === 'renewed' && !leases.has(leaseId))
        return [`${username} was renewed for an hour, and its lease is gone`];
      if (state === 'brief' && leases.has(leaseId))
        return [`${username} was never renewed, and its lease is still there`];
      if (state === 'revoked' && leases.has(leaseId)) return [`${username} was revoked, and its lease is still there`];
      return [];
    }),
  ];
}
