// Restores and rewinds.
import { Readable } from 'node:stream';
import { withProofFile } from '@lockstep/server/features/seals/break-glass';
import type { Response } from '../client.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Workload } from '../workload.ts';
import { anonymous, dayMs, inRoot, type Rollback, type World } from '../world.ts';

const snapshotPath = 'sys/storage/raft/snapshot';

export const workload: Workload = {
  isAlways: true,
  setUp: async (world) => {
    let snapshot: Response | undefined;
    const save = async (): Promise<void> => {
      snapshot = await world.read(snapshotPath, {}, { ...inRoot, machine: world.cluster.leader });
    };
    return {
      faults: { save },
      betweenRounds: {
        restore: () => (snapshot === undefined ? save() : restore(world, snapshot)),
        rewind: (random) => rewind(world, random.pick([0.1, 3, 40, 400]) * dayMs),
      },
    };
  },
};

async function restore({ cluster, rollbacks, write, settle }: World, snapshot: Response): Promise<void> {
  const rollback: Rollback = { kind: 'restore', recoveryPointMs: snapshot.sentMs, endMs: Number.POSITIVE_INFINITY };
  rollbacks.push(rollback);
  await write(snapshotPath, {}, { ...inRoot, machine: cluster.leader, body: Readable.from([snapshot.body]) });
  rollback.endMs = performance.now();
  await settle();
  await write('sys/leases/resume', {}, inRoot);
}

/** All machines boot with a wrong clock. The operator corrects it, and rewinds the cluster's time. */
async function rewind({ cluster, rewindsMs, write, settle }: World, errorMs: number): Promise<void> {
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
  const machine = cluster.leader;
  if (machine === undefined) throw new Error('a healthy cluster has no leader');
  await withProofFile(machine.config.dataDirectory, (key) =>
    write('sys/time/rewind', { key }, { ...inRoot, ...anonymous, machine }),
  );
}
