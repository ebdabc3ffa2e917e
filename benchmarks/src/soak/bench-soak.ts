// Samples the heaps of three nodes and their agents while services, hosts and leases are created and deleted.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { pause, waitUntil } from '@lockstep/test/support/wait';
import type { Benchmark } from '../benchmark.ts';
import { configureDatabase } from '../fleet/configure-database.ts';
import { prepareTeam } from '../fleet/enroll-hosts.ts';
import { readLargestNodeMemory } from '../scale/node-resources.ts';
import { ChangingFleet } from './changing-fleet.ts';
import { type HeapSample, sampleHeap } from './heap-probe.ts';

interface SoakOptions {
  readonly minutes: number;
  readonly roundsPerMinute: number;
  readonly snapshotFolder: string | undefined;
}

export const soakBenchmark: Benchmark = {
  usage: `  soak        the heaps of three nodes and their agents in each minute, after garbage collection (needs Linux). Each round replaces
              ten services and two hosts, rolls out a secret, and issues tokens and database accounts that expire
    --minutes 60      duration
    --rounds 3        rounds in each minute
    --snapshots DIR   let SIGURG make a node write a heap snapshot to DIR
`,
  options: ['minutes', 'rounds', 'snapshots'],
  run: (args, report) =>
    benchSoak(
      {
        minutes: args.count('minutes', 60, 24 * 60),
        roundsPerMinute: args.count('rounds', 3, 60),
        snapshotFolder: args.has('snapshots') ? resolve(args.text('snapshots', '')) : undefined,
      },
      report,
    ),
};

async function benchSoak(options: SoakOptions, report: (line: string) => void): Promise<object> {
  const { minutes, roundsPerMinute, snapshotFolder } = options;
  await using resources = new AsyncDisposableStack();
  const folder = createTemporaryFolder('lockstep-soak-').path;
  const nodeArguments = [
    `--import=${import.meta.resolve('./heap-probe.ts')}?folder=${encodeURIComponent(folder)}`,
    ...(snapshotFolder === undefined ? [] : ['--heapsnapshot-signal=SIGURG', `--diagnostic-dir=${snapshotFolder}`]),
  ];
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasTls: true, nodeArguments }));
  report(`the nodes' process IDs are ${cluster.nodes.map((node) => node.process.pid).join(', ')}`);
  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
  await configureDatabase(root, resources);
  await prepareTeam(await cluster.waitForLeader());
  const connection = { addresses: cluster.nodes.map(({ http }) => http), caFile: cluster.caFile };
  const fleet = resources.use(new ChangingFleet(root, connection, folder));
  const samples: object[] = [];
  const startedMs = performance.now();
  for (let round = 1; round <= minutes * roundsPerMinute; round++) {
    await fleet.runRound(round);
    await pause(Math.max(0, startedMs + (round * 60_000) / roundsPerMinute - performance.now()));
    if (round % roundsPerMinute !== 0) continue;
    samples.push({
      seconds: Math.round((performance.now() - startedMs) / 1_000),
      nodes: await sampleNodes(cluster, folder),
      agents: sampleHeap(),
      anonymous_mib: readLargestNodeMemory(cluster).anonymous,
    });
    report(JSON.stringify(samples.at(-1)));
  }
  return { bench: 'soak', minutes, rounds_per_minute: roundsPerMinute, machine: describeMachine(), samples };
}

async function sampleNodes(cluster: TestCluster, folder: string): Promise<readonly HeapSample[]> {
  const samples: HeapSample[] = [];
  for (const { name, process: child } of cluster.nodes) {
    assert(child.isRunning && child.pid !== undefined, `${name} has stopped`);
    const file = join(folder, `${child.pid}.json`);
    process.kill(child.pid, 'SIGUSR2');
    await waitUntil(() => existsSync(file), `${name} has measured its heap`);
    samples.push(JSON.parse(readFileSync(file, 'utf8')));
    rmSync(file);
  }
  return samples;
}
