// A new machine joins, and then one of the members is removed. Invariant: the token that links to it ends.
import { recordRootToken } from '@lockstep/server/features/cluster/seals/record-root-token';
import { getContext, type Machine } from '../cluster.ts';
import { removeMember, retry, waitUntilJoined } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot, type World } from '../world.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, choices) => {
    const { cluster, write } = world;
    const removedTokens: string[] = [];
    const replace: Operation = async (random) => {
      if (random.chance(0.4)) return;
      const added = cluster.addEmptyMachine();
      await waitUntilJoined(world, added);
      await retry<unknown>(() => isVoter(added) || write('sys/cluster/promote', { node: added.name }, inRoot));
      const removed = random.pick(cluster.machines);
      const token = await createMemberToken(world, removed);
      await retry(() => removeMember(world, removed));
      // Clients still reach the removed node for a while.
      await sleep(random.pick([0, 1_000]));
      cluster.turnOff(removed);
      cluster.machines.splice(cluster.machines.indexOf(removed), 1);
      if (token !== undefined) removedTokens.push(token);
    };
    const check = async (): Promise<void> => {
      for (const token of removedTokens) {
        const lookUp = () => world.call('read', 'auth/token/lookup-self', {}, { ...inRoot, token });
        if (!(await world.eventually(async () => (await lookUp()).status === 403))) world.fail('members/removed-token');
      }
    };
    return cluster.settings.regions === undefined && choices.chance(0.2) ? { eachRound: { replace }, check } : {};
  },
};

/** Creates a token that links to a machine, as `lockstep up` does. Returns undefined if a fault prevents that. */
async function createMemberToken(
  { cluster: { leader, wallMs } }: World,
  machine: Machine,
): Promise<string | undefined> {
  const { runtime } = getContext(leader) ?? {};
  if (runtime === undefined) return undefined;
  const create = () => recordRootToken(runtime, wallMs, { member: machine.config.node.id }).catch(() => undefined);
  // A crashed process never settles its promises.
  const token = await Promise.race([leader?.process?.enter(create), sleep(5_000)]);
  return token?.revealText();
}

function isVoter(machine: Machine): boolean {
  return getContext(machine)?.consensus.status().membership.voters.includes(machine.config.node.id) === true;
}
