// The two rules of "Joining the cluster" in SECURITY.md.
import { writeFileSync } from 'node:fs';
import { decodeJoinToken } from '@lockstep/server/features/cluster/members/join-token';
import { buildAdmitRequest, generateJoiningNode, type JoiningNode } from '../../support/joining-node.fixture.ts';
import type { Response } from '../client.ts';
import { getJoinTokenFile, type Machine } from '../cluster.ts';
import { invite, removeMember, retry } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { anonymous, inRoot, RequestFailure, requireOk, type World } from '../world.ts';

interface ListedMember {
  readonly name: string;
  readonly role: string;
  readonly is_caught_up: boolean;
}

const policyPath = 'sys/policies/acl/joining';
const policy = 'path "sys/cluster/invite" { capabilities = ["update", "sudo"] }';
/** Longer than autopilot's `server_stabilization_time`. */
const autopilotWaitMs = 12_000;

export const workload: Workload = {
  setUp: async (world) => {
    const joinAfterAuthor: Operation = async (random, id) => {
      const ending = random.pick(['revoke', 'contain', 'policy'] as const);
      const member = await generateJoiningNode(1_000 + 2 * id);
      const intruder = await generateJoiningNode(1_001 + 2 * id);
      try {
        await checkAuthorEnd(world, ending, member, intruder);
      } finally {
        for (const node of [member, intruder]) await retry(() => removeMember(world, node));
      }
    };
    const joinWithoutKey: Operation = async () => {
      const { cluster } = world;
      // The cluster has no key shares, so this node stays sealed.
      const machine = cluster.addEmptyMachine({ seal: { type: 'shamir' } });
      try {
        await checkUnprovenLearner(world, machine);
      } finally {
        await retry(() => removeMember(world, machine));
        cluster.turnOff(machine);
        cluster.machines.splice(cluster.machines.indexOf(machine), 1);
      }
    };
    return world.cluster.settings.regions === undefined ? { betweenRounds: { joinAfterAuthor, joinWithoutKey } } : {};
  },
};

/**
 * An author creates two join tokens. `member` uses one before the author's access ends, and `intruder` the other after.
 */
async function checkAuthorEnd(
  world: World,
  ending: 'revoke' | 'contain' | 'policy',
  member: JoiningNode,
  intruder: JoiningNode,
): Promise<void> {
  const { call, write, remove, fail } = world;
  const admit = (joinToken: string, node: JoiningNode): Promise<Response> =>
    call('write', 'sys/cluster/admit', buildAdmitRequest(joinToken, node), { ...inRoot, ...anonymous });
  await write(policyPath, { policy }, inRoot);
  const { auth } = await write('auth/token/create', { policies: ['joining'], ttl: '1h' }, inRoot);
  const asAuthor = { ...inRoot, token: auth.client_token };
  const used = await write<{ token: string }>('sys/cluster/invite', {}, asAuthor);
  const unused = await write<{ token: string }>('sys/cluster/invite', {}, asAuthor);

  requireOk(await admit(used.data.token, member), 'the admission');
  const retried = await admit(used.data.token, { ...member, apiAddress: 'https://127.0.0.9:2' });
  if (retried.ok) fail('joining/retry-changes-names');

  if (ending === 'revoke') await write('auth/token/revoke-accessor', { accessor: auth.accessor }, inRoot);
  else if (ending === 'contain') await write('sys/containment/contain', { principal: auth.accessor }, inRoot);
  else await remove(policyPath, {}, inRoot);

  const admission = await admit(unused.data.token, intruder);
  if (admission.ok || (await findMember(world, intruder.name))) fail('joining/ended-token-admits', ending);
  if (!(await findMember(world, member.name))) fail('joining/member-leaves-with-author', ending);
}

/** Starts a node that has a join token but not the seal key, and tries to make it a voter. */
async function checkUnprovenLearner(world: World, machine: Machine): Promise<void> {
  const { cluster, call, fail } = world;
  writeFileSync(getJoinTokenFile(machine), await invite(world));
  machine.needsInvitation = false;
  await cluster.start(machine);
  await retry(async () => {
    const member = await findMember(world, machine.name);
    if (member?.is_caught_up !== true) throw new RequestFailure('the learner has not caught up');
  });
  await sleep(autopilotWaitMs);
  await call('write', 'sys/cluster/promote', { node: machine.name }, { ...inRoot, machine: cluster.leader });
  const member = await retry(() => findMember(world, machine.name));
  if (member?.role !== 'learner') fail('joining/unproven-voter');
  const { addresses } = decodeJoinToken(await retry(() => invite(world)));
  if (addresses.includes(machine.address)) fail('joining/unproven-member-listed');
}

async function findMember({ read }: World, name: string): Promise<ListedMember | undefined> {
  const { data } = await read<{ members: readonly ListedMember[] }>('sys/cluster/members', {}, inRoot);
  return data.members.find((member) => member.name === name);
}
