import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import type { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { DatabaseAccountWorkload } from '@lockstep/test/faults/database/account-load';
import { checkAccountsMatchLeases } from '@lockstep/test/faults/database/check-accounts';
import { setUpDatabaseCredentials } from '@lockstep/test/faults/database/enable-accounts';
import { wrapDevPostgresql } from '@lockstep/test/faults/database/external-database';

/** Pause between account requests, so that they do not slow down the certificate load. */
const thinkTimeMs = 250;
/** Lease TTL of the database users, short enough that some expire before the demo's final checks. */
const shortTtlSeconds = 3;

export interface DatabaseUserWorkload {
  readonly stop: () => Promise<void>;
  /** Verifies the users and returns rows for the demo's result table. Call after `stop`. */
  readonly check: () => Promise<{
    readonly rows: readonly (readonly [string, string])[];
    readonly failures: readonly string[];
  }>;
}

/**
 * Starts services that log in with AppRole and request PostgreSQL users. Does nothing if PostgreSQL failed to start.
 */
export async function startDatabaseUserWorkload(
  cluster: DevCluster,
  starting: ReturnType<typeof startDevPostgresql>,
  { random, report }: { readonly random: () => number; readonly report: (line: string) => void },
): Promise<DatabaseUserWorkload> {
  const postgresql = await starting;
  if (!('port' in postgresql)) {
    report(`continuing without PostgreSQL: ${postgresql.missing}`);
    const rows = [['PostgreSQL users', 'none: it could not be started here']] as const;
    return { stop: () => Promise.resolve(), check: () => Promise.resolve({ rows, failures: [] }) };
  }
  const login = await setUpDatabaseCredentials(cluster, postgresql, shortTtlSeconds);
  const databases = [wrapDevPostgresql(postgresql)];
  const load = new DatabaseAccountWorkload(cluster, { login, databases, random, thinkTimeMs, shortTtlSeconds });
  return {
    stop: () => load.stop(),
    check: async () => {
      const { violations, alive, ended } = await checkAccountsMatchLeases({ cluster, databases }, load.accounts);
      const isValid = violations.length === 0;
      return {
        failures: [...load.violations, ...violations].slice(0, 5),
        rows: [
          ['PostgreSQL users', `${load.accounts.length} given to services, each its own`],
          ['users whose lease ended', isValid ? `${ended}: every one is gone, and no other` : `${ended}: see below`],
          ['users whose lease lives', isValid ? `${alive}: every one logs in` : `${alive}: see below`],
        ],
      };
    },
  };
}
