import { accessBenchmark } from './access/bench-access.ts';
import { containBenchmark } from './access/bench-contain.ts';
import { copiesBenchmark } from './access/bench-copies.ts';
import { aimsBenchmark } from './aims.ts';
import { allocationBenchmark } from './allocation/bench-allocation.ts';
import { consoleBenchmark } from './console/bench-console.ts';
import { costBenchmark } from './cost/bench-cost.ts';
import { fleetBenchmark } from './fleet/bench-fleet.ts';
import { headlineBenchmark } from './headline/bench-headline.ts';
import { operationsBenchmark } from './operations/bench-operations.ts';
import { relayBenchmark } from './relay.ts';
import { scaleBenchmarks } from './scale/benches.ts';
import { soakBenchmark } from './soak/bench-soak.ts';
import { parseScenarios, vaultApiBenchmarks } from './vault/benches.ts';
import { benchRequestWorkers, defaultWorkerScenarios } from './workers/bench-workers.ts';
import type { Benchmark } from './benchmark.ts';

const secondsMax = 3_600;

export const benchmarks: { readonly [name: string]: Benchmark } = {
  ...vaultApiBenchmarks,
  ...scaleBenchmarks,
  access: accessBenchmark,
  contain: containBenchmark,
  copies: copiesBenchmark,
  aims: aimsBenchmark,
  allocation: allocationBenchmark,
  console: consoleBenchmark,
  cost: costBenchmark,
  fleet: fleetBenchmark,
  headline: headlineBenchmark,
  operations: operationsBenchmark,
  soak: soakBenchmark,
  relay: relayBenchmark,
  workers: {
    usage: `  workers     one node's rate and CPU time per request, with and without request workers (needs Linux)
    --scenarios A,B   default: ${defaultWorkerScenarios.join(',')}
    --workers 2       number of request workers to compare with none
    --seconds 3       duration of each round, after warming up
    --rounds 2        number of rounds
    --concurrency 64  connections
`,
    options: ['scenarios', 'workers', 'seconds', 'rounds', 'concurrency'],
    run: (args, report) =>
      benchRequestWorkers(
        {
          scenarios: args.has('scenarios') ? parseScenarios(args) : defaultWorkerScenarios,
          workers: args.count('workers', 2, 16),
          seconds: args.count('seconds', 3, secondsMax),
          rounds: args.count('rounds', 2, 100),
          connections: args.count('concurrency', 64, 1_024),
        },
        report,
      ),
  },
};
