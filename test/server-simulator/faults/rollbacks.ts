// Restores and rewinds. Oracles accept more after them, so many seeds have none.
import { Readable } from 'node:stream';
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { retry, writeLocally } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { dayMs, inRoot, pickRecent, requireOk, type Rollback, type World } from '../world.ts';

export const snapshotPath = 'sys/storage/raft/snapshot';

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, choices) => {
    const snapshots: Response[] = [];
    const save = async (): Promise<unknown> => snapshots.push(await retry(() => world.read(snapshotPath, {}, inRoot)));
    const restore: Operation = (random) =>
      restoreSnapshot(world, pickRecent(random, random.chance(0.8) ? snapshots.slice(-1) : snapshots));
    const restoreUnderLoad: Operation = async (random, id) => {
      await save();
      await sleep(random.pick([200, 1_000, 3_000]));
      if (random.chance(0.6)) await restore(random, id);
    };
    const rewind: Operation = (random) => rewindTime(world, random.pick([0.1, 0.1, 3, 40, 400]) * dayMs);
    const hasRestores = choices.chance(0.5);
    const hasRewinds = choices.chance(0.2);
    return {
      eachRound: hasRestores ? choices.pick([{ save }, { restoreUnderLoad }]) : {},
      betweenRounds: { ...(hasRestores && { restore }), ...(hasRewinds && { rewind }) },
    };
  },
};

/**
 * Saves a snapshot, runs `change`, and restores the snapshot. A second restore must keep what the first one has kept.
 */
export async function restoreAfter(world: World, random: SeededRandom, change: () => Promise<unknown>): Promise<void> {
  const snapshot = await world.read(snapshotPath, {}, inRoot);
  await change();
  await restoreSnapshot(world, snapshot);
  if (random.chance(0.5)) await restoreSnapshot(world, snapshot);
}

export async function restoreSnapshot(world: World, snapshot: Response): Promise<void> {
  const { cluster, rollbacks, afterRollback, call, write } = world;
  const rollback: Rollback = {
    kind: 'restore',
    recoveryPointMs: snapshot.sentMs,
    savedMs: snapshot.receivedMs,
    endMs: Infinity,
  };
  rollbacks.push(rollback);
  const upload = { ...inRoot, machine: cluster.leader, body: Readable.from([snapshot.body]) };
  const response = await call('write', snapshotPath, {}, upload);
  if (response.ok) {
    rollback.startMs = response.sentMs;
    rollback.endMs = response.receivedMs;
  }
  if (response.isRefused) rollbacks.splice(rollbacks.indexOf(rollback), 1);
  else {
    // Once a later write has committed, a restore with an unknown outcome has taken effect or never will.
    if (!response.ok) rollback.endMs = (await retry(() => write('sys/rotate', {}, inRoot))).receivedMs;
    else for (const check of afterRollback) await sleep(0.001).then(() => check(rollback));
    await retry(() => write('sys/leases/resume', {}, inRoot));
  }
  requireOk(response, snapshotPath);
}

/** All machines boot with a wrong clock. The operator corrects it, and rewinds the cluster's time. */
export async function rewindTime(world: World, errorMs: number): Promise<void> {
  const { cluster, rewindsMs, settle } = world;
  rewindsMs.push(performance.now());
  for (const machine of cluster.machines) {
    cluster.crash(machine);
    machine.clockErrorMs = errorMs;
  }
  await Promise.all(cluster.machines.map((machine) => cluster.start(machine)));
  await settle();
  await sleep(4_000);
  for (const machine of cluster.machines) machine.clockErrorMs = 0;
  await settle();
  if (cluster.leader === undefined) throw new Error('a healthy cluster has no leader');
  await writeLocally(world, cluster.leader, 'sys/time/rewind');
}
