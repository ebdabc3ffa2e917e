import { tmpdir } from 'node:os';
import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { accessBenchmark } from './access/bench-access.ts';
import { containBenchmark } from './access/bench-contain.ts';
import { aimsBenchmark } from './aims.ts';
import { costBenchmark } from './cost/bench-cost.ts';
import { fleetBenchmark } from './fleet/bench-fleet.ts';
import { layersBenchmark } from './layers/bench-layers.ts';
import { benchLeases } from './leases/bench-leases.ts';
import { benchRaft } from './raft/bench-raft.ts';
import { benchCatchUp } from './raft/catch-up.ts';
import { benchEndurance } from './raft/endurance.ts';
import { benchFailover } from './raft/failover.ts';
import { benchRaftClusterSize } from './raft/cluster-size.ts';
import { scaleBenchmarks } from './scale/benches.ts';
import { parseScenarios, vaultApiBenchmarks } from './vault/benches.ts';
import { benchRequestWorkers, defaultWorkerScenarios } from './workers/bench-workers.ts';
import type { Benchmark } from './benchmark.ts';

const secondsMax = 3_600;
const nodesMax = 9;

export const benchmarks: { readonly [name: string]: Benchmark } = {
  ...vaultApiBenchmarks,
  ...scaleBenchmarks,
  access: accessBenchmark,
  contain: containBenchmark,
  aims: aimsBenchmark,
  cost: costBenchmark,
  fleet: fleetBenchmark,
  layers: layersBenchmark,
  leases: {
    usage: `  leases      time to revoke many leases at once, and the effect on other requests
    --leases 100000   number of leases, all owned by one token that is then revoked
    --concurrency 32  concurrent requests per node while the leases are issued
    --idle            send no other requests during the revocation, to measure its cost alone
`,
    options: ['leases', 'concurrency'],
    flags: ['idle'],
    run: (args, report) =>
      benchLeases(
        {
          leases: args.count('leases', 100_000, 10_000_000),
          concurrency: args.count('concurrency', 32, 1_024),
          isIdle: args.has('idle'),
        },
        report,
      ),
  },
  raft: {
    usage: `  raft        commits and linearizable reads a second of consensus alone, beside the disk's fsync rate
    --nodes 3         number of node processes
    --seconds 4       how long to measure each figure, after warming up
    --rounds 3        number of rounds; medians are reported
    --bytes 256       payload size
    --dir FOLDER      directory on the disk to measure (default: the system's temporary directory)
    --against-nodes N instead: what a commit costs the leader, compared with a cluster of N nodes, in turns: at the same rates,
                      and with as many in flight (9 rounds of 2 s)
    --kills N         instead: how long no write is acknowledged when the leader is killed, N times
    --minutes M       instead: memory and disk under load over M minutes, with 64 in flight (or --in-flight N)
`,
    options: ['nodes', 'seconds', 'rounds', 'bytes', 'dir', 'against-nodes', 'kills', 'minutes', 'in-flight'],
    run: runRaft,
  },
  'catch-up': {
    usage: `  catch-up    a follower that was killed comes back many entries later, and catches up while the leader serves
    --nodes 3         number of node processes
    --entries 1000000 number of entries that the follower misses
    --bytes 256       entry size
    --snapshot-mib 64 snapshot size
    --dir FOLDER      directory on the disk to measure (default: the system's temporary directory)
`,
    options: ['nodes', 'entries', 'bytes', 'snapshot-mib', 'dir'],
    run: (args, report) =>
      benchCatchUp(
        {
          nodes: args.count('nodes', 3, nodesMax),
          entries: args.count('entries', 1_000_000, 100_000_000),
          bytes: args.count('bytes', 256, 1024 * 1024),
          snapshotMiB: args.count('snapshot-mib', 64, 4_096),
          directory: args.text('dir', tmpdir()),
        },
        report,
      ),
  },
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

function runRaft(args: BenchmarkArgs, report: (line: string) => void): Promise<object> {
  const nodes = args.count('nodes', 3, nodesMax);
  const bytes = args.count('bytes', 256, 1024 * 1024);
  const directory = args.text('dir', tmpdir());
  const rounds = args.count('rounds', 3, 100);
  const times = { diskMs: 300, warmUpMs: 1_000, measureMs: args.count('seconds', 4, secondsMax) * 1_000 };
  args.requireAtMostOne(['against-nodes', 'kills', 'minutes']);
  if (args.has('kills'))
    return benchFailover({ nodes, bytes, directory, kills: args.count('kills', 20, 10_000) }, report);
  if (args.has('minutes')) {
    const minutes = args.count('minutes', 20, 24 * 60);
    const inFlight = args.count('in-flight', 64, 16_384);
    return benchEndurance({ nodes, bytes, directory, minutes, inFlight }, report);
  }
  if (args.has('against-nodes')) {
    const width = { nodes, againstNodes: args.comparisonClusterSize(nodes, nodesMax), bytes, directory };
    const measureMs = args.count('seconds', 2, secondsMax) * 1_000;
    return benchRaftClusterSize(
      { ...width, times: { ...times, measureMs }, rounds: args.count('rounds', 9, 100) },
      report,
    );
  }
  return benchRaft({ nodes, times, rounds, bytes, directory }, report);
}
