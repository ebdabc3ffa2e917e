import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { Histogram } from '@lockstep/test/support/histogram';
import { setUpPki } from '@lockstep/test/support/pki-cluster';
import { createSeededRandom } from '@lockstep/test/support/random';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { startDatabaseUserWorkload } from './database-users.ts';
import { CertificateLoadGenerator } from './issuance-load.ts';
import { type LeaderKillResult, killLeader, failoverTimeoutMs } from './kill-round.ts';
import { CertificateLedger } from '@lockstep/test/faults/chaos/ledger';
import { findLostCertificates } from '@lockstep/test/faults/chaos/read-back';
import { verifyCertificates } from './verify-certificates.ts';

export interface DemoOptions {
  readonly rounds: number;
  readonly seed: number;
  readonly sabotage: boolean;
}

export interface DemoResult {
  readonly rows: readonly (readonly [string, string])[];
  /** Failed checks. Empty if the demo passed. */
  readonly failures: readonly string[];
  readonly lost: number;
}

const acknowledgedMin = 5_000;
const acknowledgedAfterKillMin = 500;
/** Range of the random delay before each round's kill. */
const killAfterMs = { least: 1_000, span: 1_500 };
const settleMs = 500;
const sabotageUrl = new URL('../../test/faults/chaos/ack-before-quorum.mjs', import.meta.url).href;

/** Starts three nodes, kills the leader while issuing certificates, and verifies every acknowledged certificate. */
export async function runDemo(options: DemoOptions, report: (line: string) => void): Promise<DemoResult> {
  const folder = createTemporaryFolder('lockstep-demo-');
  const nodeArguments = options.sabotage ? ['--import', sabotageUrl] : [];
  // Start PostgreSQL concurrently with the nodes, which take longer.
  const postgresql = startDevPostgresql(28_400);
  const cluster = await DevCluster.start(
    { directory: folder.path, nodes: 3, basePort: 28_200, plainHttp: false },
    { report, nodeArguments },
  );
  try {
    const [caCertificate, users] = await Promise.all([
      setUpPki(cluster),
      startDatabaseUserWorkload(cluster, postgresql, { random: createSeededRandom(options.seed + 1), report }),
    ]);
    const ledger = new CertificateLedger();
    const latencies = new Histogram();
    const started = performance.now();
    const load = new CertificateLoadGenerator(cluster, { ledger, latencies });
    const { rounds, afterKill, steadyRate } = await runKillRounds(options, { cluster, ledger, started }, report);
    await users.stop();
    while (ledger.certificates.size < acknowledgedMin && ledger.msSinceAcknowledged < failoverTimeoutMs)
      await pause(100);
    await load.stop();
    report(`${ledger.certificates.size} certificates acknowledged; reading each from each node`);
    const [lost, verified, database] = await Promise.all([
      findLostCertificates(cluster, ledger.certificates),
      verifyCertificates(caCertificate, [...ledger.certificates.values()]),
      users.check(),
    ]);
    report(`verified ${verified.accepted} certificates with ${verified.verifier}`);
    return {
      failures: [
        ...listFailoverFailures(ledger, rounds, afterKill),
        ...listCertificateFailures(lost, verified, ledger),
        ...database.failures,
      ],
      lost: lost.length,
      rows: formatRows({
        ledger,
        latencies,
        rounds,
        steadyRate,
        lost: lost.length,
        verifiedBy: verified.verifier,
        nodes: cluster.nodes.length,
        databaseRows: database.rows,
      }),
    };
  } finally {
    await cluster.stop();
    const started = await postgresql;
    if ('port' in started) await started.stop();
    folder.remove();
  }
}

interface KillResults {
  readonly rounds: readonly LeaderKillResult[];
  /** Number of certificates issued successfully after each leader kill. */
  readonly afterKill: readonly number[];
  /** Certificates per second before the first kill. */
  readonly steadyRate: number;
}

async function runKillRounds(
  options: DemoOptions,
  {
    cluster,
    ledger,
    started,
  }: { readonly cluster: DevCluster; readonly ledger: CertificateLedger; readonly started: number },
  report: (line: string) => void,
): Promise<KillResults> {
  const random = createSeededRandom(options.seed);
  let steadyRate: number | undefined;
  const rounds: LeaderKillResult[] = [];
  const afterKill: number[] = [];
  for (let round = 1; round <= options.rounds; round++) {
    if (options.rounds > 1) report(`round ${round} of ${options.rounds}`);
    await pause(killAfterMs.least + random() * killAfterMs.span);
    steadyRate ??= ledger.certificates.size / ((performance.now() - started) / 1_000);
    rounds.push(await killLeader(cluster, ledger, report));
    await pause(settleMs);
    afterKill.push(ledger.sinceKill);
  }
  return { rounds, afterKill, steadyRate: steadyRate ?? 0 };
}

function listFailoverFailures(
  ledger: CertificateLedger,
  rounds: readonly LeaderKillResult[],
  afterKill: readonly number[],
): readonly string[] {
  const failures: string[] = [];
  if (ledger.certificates.size < acknowledgedMin)
    failures.push(`only ${ledger.certificates.size} requests were acknowledged, of at least ${acknowledgedMin}`);
  rounds.forEach((round, at) => {
    if (round.writeGapMs === undefined)
      failures.push(`kill ${at + 1}: no write succeeded within ${failoverTimeoutMs} ms`);
    if ((afterKill[at] ?? 0) < acknowledgedAfterKillMin)
      failures.push(
        `kill ${at + 1}: only ${afterKill[at]} acknowledged after it, of at least ${acknowledgedAfterKillMin}`,
      );
    if (!round.installedSnapshot) failures.push(`kill ${at + 1}: the killed node did not come back by a snapshot`);
  });
  return failures;
}

function listCertificateFailures(
  lost: readonly string[],
  verified: { readonly accepted: number; readonly errors: readonly string[] },
  ledger: CertificateLedger,
): readonly string[] {
  const failures = lost.slice(0, 5).map((serial) => `lost: ${serial}`);
  if (lost.length > failures.length) failures.push(`lost: ${lost.length - failures.length} more`);
  if (verified.accepted !== ledger.certificates.size)
    failures.push(
      `${ledger.certificates.size - verified.accepted} certificates do not verify: ${verified.errors.join('; ')}`,
    );
  return failures;
}

interface Measurements {
  readonly ledger: CertificateLedger;
  readonly latencies: Histogram;
  readonly rounds: readonly LeaderKillResult[];
  /** Certificates per second before the first kill. */
  readonly steadyRate: number;
  readonly lost: number;
  readonly verifiedBy: string;
  readonly nodes: number;
  readonly databaseRows: DemoResult['rows'];
}

function formatRows(measured: Measurements): readonly (readonly [string, string])[] {
  const { ledger, latencies, rounds, steadyRate, lost } = measured;
  const last = rounds.at(-1);
  return [
    ['nodes', String(measured.nodes)],
    [
      'leader before and after',
      rounds.length === 1
        ? `${last?.leaderBefore} → ${last?.leaderAfter}`
        : `${rounds[0]?.leaderBefore} → ${last?.leaderAfter}, ${rounds.length} kills`,
    ],
    ['certificates issued', `${ledger.certificates.size}, verified with ${measured.verifiedBy}`],
    ['errors that a service saw', String(ledger.refused + ledger.unknown)],
    ['rate before the kill', `${Math.round(steadyRate)} a second`],
    ['time for one, p50 / p99', `${latencies.quantile(0.5).toFixed(1)} ms / ${latencies.quantile(0.99).toFixed(1)} ms`],
    ['longest wait, for the new leader', `${(ledger.longestGapMs / 1_000).toFixed(1)} s`],
    ...measured.databaseRows,
    ['certificates lost', String(lost)],
  ];
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
