// A new machine joins, and then one of the members is removed.
import { getContext, type Machine } from '../cluster.ts';
import { removeMember, retry, waitUntilJoined } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot } from '../world.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, choices) => {
    const { cluster, write } = world;
    const replace: Operation = async (random) => {
      if (random.chance(0.4)) return;
      const added = cluster.addEmptyMachine();
      await waitUntilJoined(world, added);
      await retry<unknown>(() => isVoter(added) || write('sys/cluster/promote', { node: added.name }, inRoot));
      const removed = random.pick(cluster.machines);
      await retry(() => removeMember(world, removed));
      // Clients still reach the removed node for a while.
      await sleep(random.pick([0, 1_000]));
      cluster.turnOff(removed);
      cluster.machines.splice(cluster.machines.indexOf(removed), 1);
    };
    return cluster.settings.regions === undefined && choices.chance(0.2) ? { eachRound: { replace } } : {};
  },
};

function isVoter(machine: Machine): boolean {
  return getContext(machine)?.consensus.status().membership.voters.includes(machine.config.node.id) === true;
}
