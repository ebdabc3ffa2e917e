import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { BenchmarkError, type WriteLine } from '../benchmark.ts';
import { withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import { LoadClientPool } from '../vault/clients.ts';
import type { RequestFactory, Scenario } from '../vault/scenarios.ts';
import { summarizeLoadResult } from '../vault/summary.ts';
import { findMedian, type PairedRounds, type ScenarioResult } from './results.ts';
import { WrkLoad } from './wrk.ts';

const nodes = 3;
const connections = 64;
/** The load that precedes the first measurement of a new cluster, and the load that precedes all others. */
const coldSeconds = 15;
const warmSeconds = 60;
const roundSeconds = 8;
const singleClientSeconds = 3;
/** The fixed rate, as a share of OpenBao's highest. */
const fixedRateShare = 0.7;
/** Enough for the requests that arrive during a stall of a tenth of a second. Others wait, and that time counts. */
const fixedRateConnections = 192;

export interface ScenarioOptions {
  readonly rounds: number;
  /** OpenBao's program. */
  readonly bao: string;
  /** The server's program of another build. */
  readonly program: string | undefined;
}

interface Subject {
  readonly target: BenchmarkTarget;
  readonly pids: readonly number[];
  readonly requests: RequestFactory;
  readonly wrk: WrkLoad;
}

/** Starts a new cluster of each system, and measures them in turn. */
export async function measureScenario(
  scenario: Scenario,
  { rounds, bao, program }: ScenarioOptions,
  report: WriteLine,
): Promise<ScenarioResult> {
  await using running = new AsyncDisposableStack();
  const folder = running.adopt(createTemporaryFolder('lockstep-wrk-'), (created) => created.remove());
  const prepare = (target: BenchmarkTarget, pids: readonly number[]): Promise<Subject> =>
    withBenchmarkScenarios(target, [scenario], async (getRequests) => {
      const requests = getRequests(scenario);
      return { target, pids, requests, wrk: new WrkLoad(target, requests, folder.path) };
    });
  const lockstep = running.adopt(await startLockstep({ nodes, ...(program && { program }) }), ({ stop }) => stop());
  const ours = await prepare(
    lockstep,
    lockstep.cluster.nodes.map((node) => node.process.pid ?? 0),
  );
  const settings = { program: bao, raftNodes: nodes, tls: true, audit: true };
  const openBao = running.adopt(await startReferenceServer(settings), ({ close }) => close());
  const theirs = await prepare({ ...openBao, name: 'OpenBao', token: openBao.rootToken }, openBao.pids);

  const alternate = async <T>(name: string, count: number, measure: (subject: Subject) => Promise<T>) => {
    const results = { lockstep: new Array<T>(), openbao: new Array<T>() };
    for (let round = 0; round < count; round++) {
      results.lockstep.push(await measure(ours));
      results.openbao.push(await measure(theirs));
    }
    report(`${scenario}, ${name}: ${JSON.stringify(results)}`);
    return results;
  };

  const cold = await alternate('after the first warm-up', 1, measureCold);
  const loaded = await alternate('under load', rounds, measureLoaded);
  const select = (figure: keyof Awaited<ReturnType<typeof measureLoaded>>): PairedRounds => ({
    lockstep: loaded.lockstep.map((round) => round[figure]),
    openbao: loaded.openbao.map((round) => round[figure]),
  });
  const fixedRate = Math.round(fixedRateShare * findMedian(select('perSecond').openbao));
  const p99 = await alternate(`p99 at ${fixedRate}/s`, rounds, (subject) => measureP99(subject, fixedRate));
  await alternate('warm-up of one client', 1, measureSingleClient);
  return {
    cold_per_second: cold,
    per_second: select('perSecond'),
    all_nodes_cpu_us: select('allNodesUs'),
    busiest_node_cpu_us: select('busiestNodeUs'),
    fixed_per_second: fixedRate,
    p99_ms: p99,
    one_client_per_second: await alternate('one client', rounds, measureSingleClient),
  };
}

/** Returns the rate of a new cluster, and completes its warm-up. */
async function measureCold({ wrk }: Subject): Promise<number> {
  await wrk.run(coldSeconds, connections);
  const { perSecond } = await wrk.run(roundSeconds, connections);
  await wrk.run(warmSeconds - coldSeconds - roundSeconds, connections);
  return Math.round(perSecond);
}

async function measureLoaded({ wrk, pids }: Subject) {
  const readSeconds = (pid: number): number => readCpuSeconds(pid) ?? Number.NaN;
  const before = pids.map(readSeconds);
  const { requests, perSecond } = await wrk.run(roundSeconds, connections);
  const spentUs = pids.map((pid, at) => ((readSeconds(pid) - (before[at] ?? 0)) * 1e6) / requests);
  return {
    perSecond: Math.round(perSecond),
    allNodesUs: Math.round(spentUs.reduce((sum, us) => sum + us)),
    busiestNodeUs: Math.round(Math.max(...spentUs)),
  };
}

/** Uses our own clients, because wrk cannot send at a fixed rate. */
async function measureP99({ target, requests }: Subject, perSecond: number): Promise<number> {
  using clients = new LoadClientPool(target, requests, {
    connections: fixedRateConnections,
    transport: 'http',
    perSecond,
  });
  // Open the connections, so that the measurement has no handshakes.
  await clients.run(2_000);
  const { p99_ms: p99Ms, refused, unknown } = summarizeLoadResult(await clients.run(roundSeconds * 1000));
  if (refused + unknown > 0) throw new BenchmarkError(`${refused + unknown} requests to ${target.name} failed`);
  return p99Ms;
}

async function measureSingleClient({ wrk }: Subject): Promise<number> {
  return Math.round((await wrk.run(singleClientSeconds, 1)).perSecond);
}
