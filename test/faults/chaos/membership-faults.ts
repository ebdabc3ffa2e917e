import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestResponse } from '../../support/test-client.ts';
import { type ChaosHarness, tryCall } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import { pollUntil, pause, pickRandom } from '../../support/wait.ts';

/**
 * Timeout for a membership change. A change may have to wait for a leader to be elected, an earlier change to finish
 * and a learner to catch up.
 */
const changeTimeoutMs = 60_000;
const retryIntervalMs = 200;
/** Approximate time that a membership change is in flight after the request. */
const changeInFlightMs = 60;

/** Faults that change the voters or the leader under load. */
export const membershipFaults: readonly Fault[] = [
  { name: 'leadership moved about', inject: (harness) => Promise.resolve(transferRepeatedly(harness)) },
  { name: 'follower demoted', inject: async (harness) => await demote(harness, await harness.pickFollower()) },
  { name: 'leader demoted', inject: async (harness) => await demote(harness, await harness.cluster.waitForLeader()) },
  { name: 'demoted, the leader killed meanwhile', inject: async (harness) => await demoteAndKillLeader(harness) },
];

/** Transfers leadership repeatedly, letting the leader choose its successor. */
function transferRepeatedly(harness: ChaosHarness): InjectedFault {
  let isDone = false;
  let moved = 0;
  const moving = async (): Promise<void> => {
    while (!isDone) {
      const response = await requestChange(pickRandom(harness.nodes, harness.random), 'transfer', {});
      if (response?.status === 200) moved++;
      await pause(retryIntervalMs);
    }
  };
  const moves = moving();
  return {
    target: 'all',
    heal: async () => {
      isDone = true;
      await moves;
      return moved > 0 ? `moved ${moved} times` : undefined;
    },
  };
}

/** Demotes a voter to learner. Healing promotes it again. */
async function demote(harness: ChaosHarness, node: TestNode): Promise<InjectedFault> {
  const isLearner = await ensureRole(harness, node, 'learner');
  return { target: node.name, heal: async () => await promote(harness, node, isLearner) };
}

/** Kills the leader while a demotion is in flight. The cluster must settle on one outcome. */
async function demoteAndKillLeader(harness: ChaosHarness): Promise<InjectedFault> {
  const leader = await harness.cluster.waitForLeader();
  const node = pickRandom(harness.others(leader), harness.random);
  const request = requestChange(leader, 'demote', { node: node.name });
  await pause(harness.random() * changeInFlightMs);
  await harness.kill(leader);
  const response = await request;
  return {
    target: `${node.name} by ${leader.name}`,
    heal: async () => {
      harness.start(leader);
      await harness.waitUntilReady(leader);
      const roleAfter = await getRole(harness, node);
      const observed = await promote(harness, node, roleAfter !== undefined);
      // If the demotion request succeeded, the node must now be a learner. Otherwise either role is valid.
      if (response?.status === 200 && roleAfter !== 'learner') return undefined;
      return observed === undefined
        ? undefined
        : `${response?.status === 200 ? 'acknowledged' : 'not acknowledged'}, then ${roleAfter}`;
    },
  };
}

async function promote(harness: ChaosHarness, node: TestNode, wasSeen: boolean): Promise<string | undefined> {
  const isVoter = await ensureRole(harness, node, 'voter');
  if (!isVoter) throw new Error(`${node.name} does not become a voter within ${changeTimeoutMs} ms`);
  return wasSeen ? 'demoted and promoted again' : undefined;
}

/**
 * Promotes or demotes `node` until it has the given role, sending each request through a random node. Returns false on
 * timeout.
 */
async function ensureRole(harness: ChaosHarness, node: TestNode, role: 'learner' | 'voter'): Promise<boolean> {
  return await pollUntil(changeTimeoutMs, async () => {
    if ((await getRole(harness, node)) === role) return true;
    await requestChange(pickRandom(harness.nodes, harness.random), role === 'voter' ? 'promote' : 'demote', {
      node: node.name,
    });
    if ((await getRole(harness, node)) === role) return true;
    await pause(retryIntervalMs);
    return false;
  });
}

/** Returns the node's role according to the leader, or undefined if the request fails. */
async function getRole(harness: ChaosHarness, node: TestNode): Promise<string | undefined> {
  const response = await tryCall(pickRandom(harness.nodes, harness.random), 'GET', 'sys/cluster/members');
  const data: unknown = response?.status === 200 ? response.body['data'] : undefined;
  if (typeof data !== 'object' || data === null || !('members' in data) || !Array.isArray(data.members))
    return undefined;
  const members: readonly { readonly name: string; readonly role: string }[] = data.members;
  return members.find(({ name }) => name === node.name)?.role;
}

async function requestChange(
  through: TestNode,
  action: 'transfer' | 'demote' | 'promote',
  body: { readonly node?: string },
): Promise<TestResponse | undefined> {
  return await tryCall(through, 'POST', `sys/cluster/${action}`, body);
}
