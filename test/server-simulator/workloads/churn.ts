// Restores with more retirements than the log entry can list. The invariants about revocations must still hold.
import { principalRetiredCodec } from '@lockstep/auth/token/facts.generated';
import { toFactRecord } from '@lockstep/server/features/access/containment/store';
import type { Response } from '../client.ts';
import { getContext } from '../cluster.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import { retry } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import { enableServiceMounts, enrollHost } from '../service-client.ts';
import type { Operation, Workload } from '../workload.ts';
import { ignoreFailure, inRoot, pickRecent, RequestFailure, type World } from '../world.ts';

export const workload: Workload = {
  setUp: async (world) => {
    await addRetirements(world);
    const snapshots: Response[] = [];
    await enableServiceMounts(world);
    const { entityId, logIn } = await enrollHost(world, 'churn', 'churn');
    world.credentials.push({ kind: 'secret ID', sources: [entityId], use: logIn });
    // The removal follows the snapshot, so only the restore's log entry can keep it.
    const restore: Operation = async (random) => {
      const remove = () => world.write('sys/hosts/groups/churn/remove', { name: 'churn' });
      await world.revoke(entityId, { kind: 'host-removal', survivesRestore: true }, remove).catch(ignoreFailure);
      await interruptRestore(world, pickRecent(random, snapshots));
    };
    return {
      eachRound: { save: async () => (snapshots[0] = await retry(() => world.read(snapshotPath, {}, inRoot))) },
      betweenRounds: { restore },
    };
  },
};

/**
 * Records the facts directly, because 20,000 removals would take too long.
 * They predate every snapshot, so they must not displace those of other workloads.
 */
async function addRetirements({ cluster }: World): Promise<void> {
  const { runtime } = getContext(cluster.leader) ?? {};
  if (runtime === undefined) return;
  const common = { ...principalRetiredCodec.initial, type: 'principalRetired', tenant: 'root' } as const;
  const facts = Array.from({ length: 350 }, (_, at) =>
    toFactRecord(runtime, {
      ...common,
      principal: `:s:${at}`.padEnd(2_000, '-'),
      shares: [`${at}`.padEnd(2_000, '-')],
    }),
  );
  await cluster.leader?.process?.enter(() => runtime.recordFacts({ facts, expects: [] }));
}

/** The leader crashes as soon as it has installed the snapshot. */
async function interruptRestore(world: World, snapshot: Response): Promise<void> {
  const { cluster } = world;
  const { leader } = cluster;
  if (leader === undefined) throw new RequestFailure('there is no leader');
  const readIndex = () => getContext(leader)?.runtime.restoredIndex;
  const before = readIndex();
  const restore = restoreSnapshot(world, snapshot).catch(ignoreFailure);
  for (let waitedMs = 0; waitedMs < 5_000 && readIndex() === before; waitedMs++) await sleep(1);
  cluster.crash(leader);
  await sleep(100);
  await Promise.all([cluster.start(leader), restore]);
}
