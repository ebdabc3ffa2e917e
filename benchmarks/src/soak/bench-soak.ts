// Shows whether the memory, disk use and latency of three nodes stay level while their objects keep changing.
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { describeMachine } from '@lockstep/test/support/machine';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { describeTarget } from '@lockstep/test/support/targets/start-lockstep';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { pause } from '@lockstep/test/support/wait';
import type { Benchmark, WriteLine } from '../benchmark.ts';
import { startWithMemoryLimit } from '../control-groups.ts';
import { configureDatabase } from '../fleet/configure-database.ts';
import { prepareTeam } from '../fleet/enroll-hosts.ts';
import { setUpExpiringCredentials } from '../scale/expiring-credentials.ts';
import { LoadClientPool } from '../vault/clients.ts';
import { ChangingFleet } from './changing-fleet.ts';
import { formatSamples, minutesPerRow, sampleHeaps, type SoakSample, takeSample } from './soak-samples.ts';

interface SoakOptions {
  readonly minutes: number;
  readonly roundsPerMinute: number;
  readonly perSecond: number;
  readonly nodeMebibytes: number | undefined;
  readonly snapshotFolder: string | undefined;
}

const minuteMs = 60_000;
const cli = join(import.meta.dirname, '../../../scripts/bundle/cli.cjs');

/** With the default limits, the audit log would need days to reach its final size. */
const auditDevice = {
  type: 'file',
  path: 'audit/audit.log',
  rotate: { max_bytes: 16 * 2 ** 20, max_total_bytes: 64 * 2 ** 20 },
};

export const soakBenchmark: Benchmark = {
  usage: `  soak        the memory, disk use and latency of three nodes in each minute (needs Linux). Clients obtain tokens, leases and
              certificates that expire, and a backup runs each minute. Each round replaces ten services and two hosts,
              rolls out a secret, and issues database accounts that expire
    --minutes 60      duration
    --rate 350        requests a second. At 200, the Raft log needs more than half an hour to reach its retained size
    --rounds 3        rounds in each minute
    --node-memory MIB limit the memory of each node, as a container does (needs root)
    --snapshots DIR   let SIGURG make a node write a heap snapshot to DIR
`,
  options: ['minutes', 'rate', 'rounds', 'node-memory', 'snapshots'],
  run: (args, report, print) =>
    benchSoak(
      {
        minutes: args.count('minutes', 60, 24 * 60),
        roundsPerMinute: args.count('rounds', 3, 60),
        perSecond: args.count('rate', 350, 100_000),
        nodeMebibytes: args.has('node-memory') ? args.count('node-memory', 0, 2 ** 20) : undefined,
        snapshotFolder: args.has('snapshots') ? resolve(args.text('snapshots', '')) : undefined,
      },
      report,
      print,
    ),
};

async function benchSoak(options: SoakOptions, report: WriteLine, print: WriteLine): Promise<object> {
  const { minutes, roundsPerMinute, perSecond, nodeMebibytes, snapshotFolder } = options;
  await using resources = new AsyncDisposableStack();
  const folder = createTemporaryFolder('lockstep-soak-').path;
  const nodeArguments = [
    `--import=${import.meta.resolve('./heap-probe.ts')}?folder=${encodeURIComponent(folder)}`,
    ...(snapshotFolder === undefined ? [] : ['--heapsnapshot-signal=SIGURG', `--diagnostic-dir=${snapshotFolder}`]),
  ];
  const cluster = resources.use(
    await TestCluster.create({ nodes: 3, hasTls: true, nodeArguments, settings: { audit: [auditDevice] } }),
  );
  for (const node of cluster.nodes) mkdirSync(join(node.folder, 'audit'));
  await cluster.start();
  if (nodeMebibytes !== undefined) {
    for (const node of cluster.nodes) {
      await node.stop();
      resources.use(await startWithMemoryLimit(node.name, nodeMebibytes, () => node.start()));
    }
  }
  report(`the nodes' process IDs are ${cluster.nodes.map((node) => node.process.pid).join(', ')}`);

  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
  await configureDatabase(root, resources);
  await prepareTeam(await cluster.waitForLeader());
  const target = await describeTarget(cluster);
  const connection = { addresses: target.addresses, caFile: cluster.caFile };
  const fleet = resources.use(new ChangingFleet(root, connection, folder));
  const requests = await setUpExpiringCredentials(target);
  const clients = resources.use(
    new LoadClientPool(target, requests, { connections: 64, transport: 'http', perSecond }),
  );

  const backupFolder = join(folder, 'backups');
  mkdirSync(backupFolder);
  const samples: SoakSample[] = [];
  for (let minute = 1; minute <= minutes; minute++) {
    const [load] = await Promise.all([
      clients.run(minuteMs),
      runRoundsForMinute(fleet, roundsPerMinute),
      backUp(cluster, backupFolder),
    ]);
    const sample = { minute, ...takeSample({ cluster, load, backupFolder }) };
    // A forced collection in each minute would hide the garbage that a node accumulates.
    const endsRow = minute % minutesPerRow === 0 || minute === minutes;
    samples.push(endsRow ? { ...sample, heaps: await sampleHeaps(cluster, folder) } : sample);
    report(JSON.stringify(samples.at(-1)));
  }
  print(formatSamples(samples));
  return {
    bench: 'soak',
    minutes,
    offered_per_second: perSecond,
    rounds_per_minute: roundsPerMinute,
    node_memory_mib: nodeMebibytes,
    machine: describeMachine(),
    failures: clients.refusals.toJson(),
    samples,
  };
}

async function runRoundsForMinute(fleet: ChangingFleet, rounds: number): Promise<void> {
  const startedMs = performance.now();
  for (let round = 0; round < rounds; round++) {
    await pause(Math.max(0, startedMs + (round * minuteMs) / rounds - performance.now()));
    await fleet.runRound();
  }
}

/** Runs the command of a scheduled backup. Rejects if it fails. */
async function backUp(cluster: TestCluster, folder: string): Promise<void> {
  const { http, caFile, rootToken, folder: home } = cluster.first;
  const env = { HOME: home, LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: rootToken };
  await promisify(execFile)(process.execPath, [cli, 'snapshot', 'backup', '--last=3', folder], { env });
}
