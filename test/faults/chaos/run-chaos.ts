import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { setUpPki } from '../../support/pki-cluster.ts';
import { createSeededRandom } from '../../support/random.ts';
import { ChaosHarness } from './chaos-harness.ts';
import { type WorkloadCheckResult, checkWorkloads, formatWorkloadReportRows } from './check-loads.ts';
import { clockFaults } from './clock-faults.ts';
import { corruptionFaults } from './corruption-faults.ts';
import { diskFaults } from './disk-faults.ts';
import type { Fault } from './fault.ts';
import { type FaultTally, FaultScheduler } from './faults.ts';
import { setUpAccessRevocationWorkload } from './grant-load.ts';
import { workerThinkTimeMs } from './limits.ts';
import { diskRollbackFaults } from './disk-rollback-faults.ts';
import { membershipFaults } from './membership-faults.ts';
import { networkFaults } from './network-faults.ts';
import { processFaults } from './process-faults.ts';
import { type InjectedBugName, injectedBugModules } from './sabotages.ts';
import { type Workloads, createWorkloads, WorkloadRunner } from './workers.ts';

export interface ChaosOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly nodes: number;
  /** Restricts the run to faults whose names contain this text. */
  readonly only?: string | undefined;
  /** Deliberate bug to inject into the nodes. */
  readonly sabotage?: InjectedBugName | undefined;
  /** Whether to keep the cluster's directory for inspecting logs. */
  readonly keep?: boolean;
}

export interface ChaosResult {
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly faults: readonly FaultTally[];
  readonly violations: readonly string[];
}

const allFaults: readonly Fault[] = [
  ...networkFaults,
  ...processFaults,
  ...clockFaults,
  ...diskFaults,
  ...corruptionFaults,
  ...diskRollbackFaults,
  ...membershipFaults,
];

/** Runs a cluster under load and faults, then heals it and verifies every acknowledged result. */
export async function runChaos(options: ChaosOptions, report: (line: string) => void): Promise<ChaosResult> {
  const random = createSeededRandom(options.seed);
  const { nodes } = options;
  const nodeArguments = options.sabotage === undefined ? [] : ['--import', injectedBugModules[options.sabotage]];
  await using cluster = await TestCluster.create({
    nodes,
    hasTls: true,
    hasKv: true,
    nodeArguments,
    proxies: { random },
  });
  if (options.keep === true) cluster.keep();
  const harness = new ChaosHarness(cluster, random);
  try {
    await cluster.start();
    await setUpPki(cluster);
    await setUpAccessRevocationWorkload(cluster);
    const loads = createWorkloads(random);
    const workers = new WorkloadRunner(cluster, loads, { random, thinkTimeMs: workerThinkTimeMs });
    const faults = new FaultScheduler(harness, {
      faults: allFaults.filter(({ name }) => name.includes(options.only ?? '')),
      report,
    });
    const untilMs = performance.now() + options.minutes * 60_000;
    const startedMs = performance.now();
    await faults.run(() => performance.now() < untilMs);
    await workers.stop();
    const elapsedMs = performance.now() - startedMs;
    report('no more faults; reading everything back from every node');
    const checked = await checkWorkloads(cluster, loads);
    return buildResult({ arena: harness, loads, workers, faults, elapsedMs, ...checked });
  } finally {
    await harness.close();
  }
}

interface Measurements extends WorkloadCheckResult {
  readonly arena: ChaosHarness;
  readonly loads: Workloads;
  readonly workers: WorkloadRunner;
  readonly faults: FaultScheduler;
  readonly elapsedMs: number;
}

function buildResult(measured: Measurements): ChaosResult {
  const { arena: harness, loads, workers, faults, elapsedMs } = measured;
  const network = harness.network.counts;
  return {
    violations: [...faults.violations, ...listUnexpectedExits(harness), ...measured.violations],
    faults: faults.tallies,
    rows: [
      ['nodes', String(harness.nodes.length)],
      ['time under faults', `${Math.round(elapsedMs / 1000)} s`],
      ...formatWorkloadReportRows(loads, measured),
      ['longest gap without an answer', `${Math.round(workers.longestGapMs)} ms`],
      [
        'slowest recovery',
        `${Math.round(faults.slowestRecoveryMs)} ms from a fault's end to a write through every node`,
      ],
      [
        'network',
        `${network.connections} connections, ${network.resets} reset, ${network.held} chunks held, ${network.delayed} delayed, ${network.lost} lost`,
      ],
      [
        'processes ended',
        `${harness.exits.length} by themselves, all explained: ${harness.exits.every(({ isExpected }) => isExpected) ? 'yes' : 'no'}`,
      ],
      ['lost', `${measured.lost} lost`],
    ],
  };
}

function listUnexpectedExits(harness: ChaosHarness): readonly string[] {
  return harness.exits
    .filter(({ isExpected }) => !isExpected)
    .map(({ node, exitStatus: how }) => `${node} exited unexpectedly (${how})`);
}
