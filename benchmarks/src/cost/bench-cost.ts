import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';
import { readPreciseCpuSeconds } from '@lockstep/test/support/cpu-time';
import { getServerProgram, installRevision } from '@lockstep/test/support/install-revision';
import { describeMachine } from '@lockstep/test/support/machine';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import type { Benchmark } from '../benchmark.ts';
import { withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import { parseScenarios } from '../vault/benches.ts';
import { LoadClientPool } from '../vault/clients.ts';
import { getDefaultLoad, type RequestFactory, type Scenario } from '../vault/scenarios.ts';
import { compareCost, type CostComparison, type CostSubject, pairsPerSample } from './compare-cost.ts';
import { type MedianInterval, samplesMax, samplesMin } from './median-interval.ts';

/** The commit that `.ci/run cost` compares with. Advance it after a gain, or to accept a loss. */
const baselineRevision = '270b91077a541f97165af65a16e855db225e17a1';
const burstMs = 500;
/** Reads come first, so that the compactions after writes are not charged to them. */
const defaultScenarios: readonly Scenario[] = [
  'kv-read',
  'kv-read-single',
  'tls-connect',
  'spiffe-mint',
  'kv-write',
  'kv-write-single',
  'pki-issue',
  'approle-login',
];

type Target = Awaited<ReturnType<typeof startLockstep>>;
type Report = (line: string) => void;

export const costBenchmark: Benchmark = {
  usage: `  cost        CPU time per request of this working tree, relative to another build (needs Linux).
              Exits with 1 if a 95% confidence interval shows a loss of more than 5%
    --against REV     a commit, or the folder of a checkout in which \`npm run setup\` has run (default: ${baselineRevision.slice(0, 8)})
    --scenarios LIST  default: ${defaultScenarios.join(',')}
    --pairs 40        pairs of half-second bursts in each scenario; four times as many halve the interval
    --warm-up 15      seconds of load on each cluster before each scenario
    --nodes 1         number of nodes in each cluster
    --clients N       load this tree through N TypeScript clients, one for each node at most, and the other build with single requests
    --workers N       number of request workers in each node (default: none)
    --node-options=A  Node.js options for this tree's nodes only: --against . --node-options=--max-semi-space-size=64
`,
  options: ['against', 'scenarios', 'pairs', 'warm-up', 'nodes', 'workers', 'clients', 'node-options'],
  run: benchCost,
};

async function benchCost(args: BenchmarkArgs, report: Report): Promise<object> {
  const scenarios = args.has('scenarios') ? parseScenarios(args) : defaultScenarios;
  const pairs = args.count('pairs', 40, samplesMax);
  if (pairs < samplesMin * pairsPerSample || pairs % pairsPerSample !== 0)
    throw new UsageError(
      `--pairs must be a multiple of ${pairsPerSample}, and at least ${samplesMin * pairsPerSample}`,
    );
  const warmUpSeconds = args.count('warm-up', 15, 600);
  const size = { nodes: args.count('nodes', 1, 9), workers: args.has('workers') ? args.count('workers', 1, 16) : 0 };
  const nodeArguments = args.text('node-options', '').split(' ').filter(Boolean);
  const clients = args.has('clients') ? args.count('clients', 1, size.nodes) : undefined;
  const against = args.text('against', baselineRevision);
  const program = findServerProgram(against, report);
  await using running = new AsyncDisposableStack();
  const ours = running.adopt(await startLockstep({ ...size, nodeArguments }), (target) => target.stop());
  const theirs = running.adopt(await startLockstep({ ...size, program }), (target) => target.stop());
  const results: { [scenario: string]: CostComparison } = {};
  await withBenchmarkScenarios(ours, scenarios, (getOurRequests) =>
    withBenchmarkScenarios(theirs, scenarios, async (getTheirRequests) => {
      for (const scenario of scenarios) {
        report(`${scenario}: measuring for ${2 * warmUpSeconds + (2 * pairs * burstMs) / 1_000} s`);
        using one = openSubject(ours, scenario, getOurRequests(scenario), clients);
        using other = openSubject(theirs, scenario, getTheirRequests(scenario));
        for (let ms = 0; ms < warmUpSeconds * 1_000; ms += burstMs)
          for (const subject of [one, other]) await subject.runBurst();
        const compared = await compareCost(one, other, pairs);
        results[scenario] = compared;
        report(`${scenario}: ${formatComparison(compared)}`);
      }
    }),
  );
  const losses = scenarios.filter((scenario) => results[scenario]?.is_loss);
  if (losses.length > 0) process.exitCode = 1;
  const settings = { against, clients, ...size, node_options: nodeArguments, pairs, warm_up_seconds: warmUpSeconds };
  return { bench: 'cost', ...settings, machine: describeMachine(), scenarios: results, losses };
}

/** Returns the server's program in a checkout, or installs a commit in a temporary folder. */
export function findServerProgram(against: string, report: Report): string {
  const program = getServerProgram(against);
  if (existsSync(program)) return program;
  if (spawnSync('git', ['cat-file', '-e', `${against}^{commit}`], { cwd: import.meta.dirname }).status !== 0)
    throw new UsageError(`${against} is neither a commit of this repository nor a checkout of Lockstep`);
  report(`installing ${against}`);
  return installRevision(against, join(createTemporaryFolder('lockstep-cost-').path, 'build'));
}

function openSubject(
  target: Target,
  scenario: Scenario,
  requests: RequestFactory,
  clientCount?: number,
): CostSubject & Disposable {
  const transport = clientCount === undefined ? 'http' : 'client';
  const clients = new LoadClientPool(target, requests, { ...getDefaultLoad(scenario), transport, clientCount });
  return {
    runBurst: async () => {
      const { counts, elapsedMs } = await clients.run(burstMs);
      // A failure has another cost than a success.
      if (counts.refused + counts.unknown > 0)
        throw new Error(`${scenario}: requests failed: ${JSON.stringify(clients.refusals.toJson())}`);
      return { requests: counts.applied, elapsedMs };
    },
    readCpuSeconds: () =>
      target.cluster.nodes.reduce((sum, node) => sum + readPreciseCpuSeconds(node.process.pid ?? 0), 0),
    [Symbol.dispose]: () => clients.close(),
  };
}

function formatComparison({ cpu_ratio, rate_ratio, cpu_microseconds, is_loss }: CostComparison): string {
  const format = ({ median, from, to }: MedianInterval): string =>
    `${median.toFixed(2)} (${from.toFixed(2)} to ${to.toFixed(2)})`;
  const verdict = is_loss ? '; FAILED: a loss of more than 5%' : '';
  return `CPU time ${format(cpu_ratio)}, ${cpu_microseconds.join(' against ')} µs; rate ${format(rate_ratio)}${verdict}`;
}
