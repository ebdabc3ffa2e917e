import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { killOrPauseRandomNodes } from '../chaos/kill-at-random.ts';
import { workerThinkTimeMs } from '../chaos/limits.ts';
import { createSeededRandom } from '../../support/random.ts';
import { DatabaseAccountWorkload } from './account-load.ts';
import { checkAccountsMatchLeases } from './check-accounts.ts';
import { enableDatabases, startDatabases } from './chaos-databases.ts';
import { DatabaseFaultInjector } from './database-fault-injector.ts';

export interface DatabaseChaosOptions {
  readonly kills: number;
  readonly seed: number;
  /** Whether to keep the cluster's directory for inspecting logs. */
  readonly keep: boolean;
}

export interface DatabaseChaosResult {
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly violations: readonly string[];
}

/** Default lease TTL, short enough that many leases expire while nodes are being killed. */
const shortTtlSeconds = 10;

/**
 * Kills and pauses nodes and databases while services request, renew and revoke accounts, then checks that accounts and
 * leases match.
 */
export async function runDatabaseChaos(
  options: DatabaseChaosOptions,
  report: (line: string) => void,
): Promise<DatabaseChaosResult> {
  const random = createSeededRandom(options.seed);
  const databases = await startDatabases();
  try {
    await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
    if (options.keep) cluster.keep();
    const login = await enableDatabases(cluster, databases, shortTtlSeconds);
    const load = new DatabaseAccountWorkload(cluster, {
      login,
      databases,
      random,
      thinkTimeMs: workerThinkTimeMs,
      shortTtlSeconds,
    });
    const injector = new DatabaseFaultInjector(databases, { random, report });
    const { leaders } = await killOrPauseRandomNodes(cluster, {
      isDone: (kills) => kills === options.kills,
      progress: () => `${load.counts.issued} accounts issued`,
      random,
      report,
    }).finally(() => void injector.stop());
    const databaseFaults = await injector.stop();
    await load.stop();
    report('faults finished; comparing database accounts with leases');
    const checked = await checkAccountsMatchLeases({ cluster, databases }, load.accounts);
    const { issued, renewed, revoked, inconclusive } = load.counts;
    return {
      violations: [...load.violations, ...checked.violations],
      rows: [
        ['kills and pauses', `${options.kills} on nodes (${leaders} on the leader); ${databaseFaults} on databases`],
        ['databases', databases.map(({ name }) => name).join(', ')],
        ['accounts issued', `${issued}; ${renewed} renewed, ${revoked} revoked; ${inconclusive} requests failed`],
        ['live leases', `${checked.alive}`],
        ['ended leases', `${checked.ended}`],
      ],
    };
  } finally {
    for (const database of databases) await database.stop();
  }
}
