import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { UsageError } from '@lockstep/test/support/benchmark-args';
import { describeMachine } from '@lockstep/test/support/machine';
import { type Benchmark, BenchmarkError } from '../benchmark.ts';
import { findServerProgram } from '../cost/bench-cost.ts';
import { chartDataFile, chartFile, renderChart } from './chart.ts';
import { measureScenario } from './measure-scenario.ts';
import { formatResults, type HeadlineScenario, headlineScenarios, type ScenarioResult } from './results.ts';

const roundsMax = 100;

export const headlineBenchmark: Benchmark = {
  usage: `  headline    compare certificates, writes and reads with OpenBao on three nodes: the rate of a new and of a warm cluster,
              one client's rate, p99 at a fixed rate, and CPU time. Needs wrk, and five minutes for each scenario
    --bao FILE        OpenBao's program (default: bao)
    --only SCENARIO   one of ${headlineScenarios.join(', ')}
    --rounds 3        number of rounds; medians are reported
    --server REV      run the nodes of a commit, or of another checkout
    --update          replace the README's chart and its recorded results
`,
  options: ['bao', 'only', 'rounds', 'server'],
  flags: ['update'],
  run: async (args, report, print) => {
    if (args.has('update') && (args.has('only') || args.has('server')))
      throw new UsageError('--update records all scenarios of this tree, so it takes neither --only nor --server');
    const wanted = args.has('only') ? [args.oneOf('only', headlineScenarios)] : headlineScenarios;
    const rounds = args.count('rounds', 3, roundsMax);
    if (spawnSync('wrk', ['--version']).error !== undefined) throw new BenchmarkError('cannot run `wrk`; install it');
    const program = args.has('server') ? findServerProgram(args.text('server', ''), report) : undefined;

    const scenarios: { [name in HeadlineScenario]?: ScenarioResult } = {};
    for (const scenario of wanted) {
      const measured = await measureScenario(scenario, { rounds, bao: args.text('bao', 'bao'), program }, report);
      scenarios[scenario] = measured;
      print(`\n${formatResults(scenario, measured)}`);
    }
    const results = { machine: describeMachine(), scenarios };
    if (args.has('update')) {
      writeFileSync(chartDataFile, `${JSON.stringify(results, undefined, 2)}\n`);
      writeFileSync(chartFile, renderChart(results));
    }
    return results;
  },
};
