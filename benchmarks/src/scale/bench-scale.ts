import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '@lockstep/test/support/benchmark-args';
import { describeMachine } from '@lockstep/test/support/machine';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { compareClusters } from '../vault/bench-against.ts';
import type { Scenario } from '../vault/scenarios.ts';
import { type ClusterContents, fillCluster, restartNode } from './fill-cluster.ts';
import { readLargestNodeMemory, readNodeDiskMebibytes } from './node-resources.ts';

export interface ScaleOptions extends ClusterContents {
  readonly seconds: number;
  /** Folder that keeps the full cluster between runs. Defaults to a temporary folder. */
  readonly directory: string | undefined;
}

type Target = Awaited<ReturnType<typeof startLockstep>>;
type Report = (line: string) => void;

const scenarios: readonly Scenario[] = ['pki-issue', 'approle-login', 'kv-read'];
const rounds = 3;

/** Compares a cluster that stores many certificates and leases with an empty one. */
export async function benchScale({ seconds, directory, ...contents }: ScaleOptions, report: Report): Promise<object> {
  const folder = createTemporaryFolder('lockstep-bench-');
  const kept = directory ?? folder.path;
  mkdirSync(kept, { recursive: true });
  const targets: Target[] = [];
  const start = async (name: string, parent: string): Promise<Target> => {
    const target = { ...(await startLockstep({ directory: join(parent, name), nodes: 3 })), name };
    targets.push(target);
    return target;
  };
  try {
    const full = await start('full', kept);
    const fill = await fillOnce(full, join(kept, 'filled.json'), contents, report);
    const empty = await start('empty', folder.path);
    const getLoad = () => ({ connections: 64, transport: 'http' }) as const;
    const compared = await compareClusters(
      [full, empty],
      { scenarios, seconds, rounds, warmUpSeconds: 5, getLoad },
      report,
    );
    return {
      bench: 'scale',
      machine: describeMachine(),
      fill,
      scenarios: Object.fromEntries(compared.map(({ scenario, figures }) => [scenario, figures])),
      full: await measureNodes(full, report),
      empty: await measureNodes(empty, report),
    };
  } finally {
    await Promise.all(targets.map((target) => target.stop()));
    folder.remove();
  }
}

/** Fills the cluster, unless `file` records that an earlier run did. Returns the measurements of the fill. */
async function fillOnce(target: Target, file: string, contents: ClusterContents, report: Report): Promise<object> {
  if (!existsSync(file))
    writeFileSync(file, JSON.stringify({ ...contents, ...(await fillCluster(target, contents, report)) }));
  const fill: ClusterContents = JSON.parse(readFileSync(file, 'utf8'));
  if (fill.certificates !== contents.certificates || fill.leases !== contents.leases)
    throw new UsageError(`--dir has ${fill.certificates} certificates and ${fill.leases} leases; use another folder`);
  return fill;
}

/** Measures memory and disk use, then failover and restart after the leader is killed, and an orderly restart. */
async function measureNodes(target: Target, report: Report): Promise<object> {
  const { cluster } = target;
  const resources = { memory_mib: readLargestNodeMemory(cluster), disk_mib: readNodeDiskMebibytes(cluster) };
  const failoverMs: number[] = [];
  const restartAfterKillMs: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    const leader = await cluster.waitForLeader();
    await leader.process.kill();
    const killedMs = performance.now();
    await writeUntilApplied(target);
    failoverMs.push(Math.round(performance.now() - killedMs));
    restartAfterKillMs.push(await restartNode(leader));
    report(`${target.name}: failover ${failoverMs.at(-1)} ms, restart ${restartAfterKillMs.at(-1)} ms`);
  }
  const leader = await cluster.waitForLeader();
  await leader.process.stop();
  const restartMs = await restartNode(leader);
  return { ...resources, failover_ms: failoverMs, restart_after_kill_ms: restartAfterKillMs, restart_ms: restartMs };
}

async function writeUntilApplied(target: Target): Promise<void> {
  const admin = await AdminClient.open(target);
  await admin.requestWithRetry('POST', 'secret/data/probe', { data: { n: 1 } }).finally(() => admin.close());
}
