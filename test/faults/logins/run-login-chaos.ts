import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { killOrPauseRandomNodes } from '../chaos/kill-at-random.ts';
import { openFailoverClient } from '../../support/pki-cluster.ts';
import { createSeededRandom } from '../../support/random.ts';
import { checkTokenAndLeaseLifetimes } from './check-logins.ts';
import { enableAppRoleAndJwtAuth } from './enable-logins.ts';
import { LoginWorkload } from './login-load.ts';

export interface LoginChaosOptions {
  readonly services: number;
  readonly beginPerSecond: number;
  readonly seed: number;
  /** Whether to keep the cluster's directory for inspecting logs. */
  readonly keep: boolean;
}

export interface LoginChaosResult {
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly violations: readonly string[];
  readonly leadersKilled: number;
}

/**
 * Kills and pauses nodes while services log in, renew and revoke. Then checks that every node reports the expected
 * state for each token and lease.
 */
export async function runLoginChaos(
  options: LoginChaosOptions,
  report: (line: string) => void,
): Promise<LoginChaosResult> {
  const { services, beginPerSecond, seed } = options;
  const random = createSeededRandom(seed);
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  if (options.keep) cluster.keep();
  const operator = openFailoverClient(cluster, cluster.nodes, 'grpc');
  const signJwt = await enableAppRoleAndJwtAuth(operator).finally(() => operator.close());
  const load = new LoginWorkload(cluster, { services, beginPerSecond, signJwt, random });
  const { ledger } = load;
  const progress = (): string => `${ledger.counts.logins} logins`;
  const [{ kills, leaders }] = await Promise.all([
    killOrPauseRandomNodes(cluster, { isDone: () => load.isDone, random, progress, report }),
    load.run(),
  ]).finally(() => load.close());
  const checked = await checkTokenAndLeaseLifetimes(cluster, ledger, report);
  const { logins, renewals, revocations, lost, inconclusive } = ledger.counts;
  return {
    violations: [...ledger.violations, ...checked.violations],
    leadersKilled: leaders,
    rows: [
      ['kills and pauses', `${kills} (${leaders} on the leader)`],
      ['services', `${services}; ${logins} logged in`],
      ['tokens', `${ledger.tokens.length}; ${renewals} renewals; ${checked.tokensAlive} live`],
      ['leases', `${ledger.leases.length}; ${checked.leasesAlive} live`],
      ['revoked', `${revocations} individually, ${ledger.prefixRevocations.length} prefixes`],
      ['answers', `${lost} lost, ${inconclusive} refused (no leader, or rejected)`],
    ],
  };
}
