import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { killAtRandom } from '../chaos/kill-at-random.ts';
import { restMs } from '../chaos/limits.ts';
import { seededRandom } from '../../support/random.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { AccountLoad } from './account-load.ts';
import { checkAccounts } from './check-accounts.ts';
import { enableDatabases, startDatabases } from './chaos-databases.ts';
import { DatabaseStrikes } from './database-strikes.ts';

export interface AccountChaosOptions {
  readonly kills: number;
  readonly seed: number;
  readonly basePort: number;
  /** Whether to keep the cluster's directory for inspecting logs. */
  readonly keep: boolean;
}

export interface AccountChaosResult {
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly violations: readonly string[];
}

/** Short enough that many leases expire while nodes are being killed. */
const briefSeconds = 10;

/**
 * Kills and pauses nodes and databases while services request, renew and revoke accounts, then checks that accounts and
 * leases match.
 */
export async function runAccountChaos(
  options: AccountChaosOptions,
  report: (line: string) => void,
): Promise<AccountChaosResult> {
  const folder = temporaryFolder('lockstep-chaos-');
  if (options.keep) report(`the cluster's folder is ${folder.path}`);
  const { basePort } = options;
  const random = seededRandom(options.seed);
  const databases = await startDatabases(report);
  try {
    const choice = { directory: folder.path, nodes: 3, basePort, plainHttp: false };
    const cluster = await DevCluster.start(choice, { report });
    try {
      const login = await enableDatabases(cluster, databases, briefSeconds);
      const load = new AccountLoad(cluster, { login, databases, random, restMs, briefSeconds });
      const strikes = new DatabaseStrikes(databases, { random, report });
      const { leaders } = await killAtRandom(cluster, {
        isOver: (kills) => kills === options.kills,
        progress: () => `${load.counts.issued} accounts issued`,
        random,
        report,
      }).finally(() => void strikes.stop());
      const struck = await strikes.stop();
      await load.stop();
      report('faults finished; comparing database accounts with leases');
      const checked = await checkAccounts({ cluster, databases }, load.accounts);
      const { issued, renewed, revoked, unserved } = load.counts;
      return {
        violations: [...load.violations, ...checked.violations],
        rows: [
          ['kills and pauses', `${options.kills} on nodes (${leaders} on the leader); ${struck} on databases`],
          ['databases', databases.map(({ name }) => name).join(', ')],
          ['accounts issued', `${issued}; ${renewed} renewed, ${revoked} revoked; ${unserved} requests failed`],
          ['live leases', `${checked.alive}`],
          ['ended leases', `${checked.ended}`],
        ],
      };
    } finally {
      await cluster.stop();
    }
  } finally {
    for (const database of databases) await database.stop();
    if (options.keep) folder.keep();
    else folder.remove();
  }
}
