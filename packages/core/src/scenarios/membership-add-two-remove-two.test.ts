import { expect, test } from 'vitest';
import {
  waitForCatchUp,
  startMembershipChange,
  startTestCluster,
  joinAsLearner,
  getNodeMembership,
  buildPromoteStep,
  buildRemoveStep,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import type { TestNode, TestNodes } from '../test-nodes.fixture.ts';

/** Asserts that each term has at most one leader. */
class Leaders {
  readonly #byTerm = new Map<number, number>();

  note(nodes: TestNodes): void {
    for (const { id, node } of nodes.running) {
      const { role, term } = node.status().raft;
      if (role !== 'leader') continue;
      expect(this.#byTerm.get(term) ?? id, `leaders of term ${term}`).toBe(id);
      this.#byTerm.set(term, id);
    }
  }
}

function advanceUntil(nodes: TestNodes, leaders: Leaders, condition: () => boolean): void {
  nodes.until(() => {
    leaders.note(nodes);
    return condition();
  }, 1);
}

const getRaftStatus = ({ node }: TestNode): ReturnType<TestNode['node']['status']>['raft'] => node.status().raft;
const isJoint = (node: TestNode): boolean => getNodeMembership(node).votersOutgoing.length > 0;

/** Moments at which to crash the leader. `before` is the leader's last log index before the request. */
const crashes: readonly (readonly [string, (leader: TestNode, before: number, nodes: TestNodes) => boolean])[] = [
  ['before it appends the change', () => true],
  ['after it has appended the change', (leader, before) => getRaftStatus(leader).lastIndex > before],
  [
    'after the change is committed, before its own disk has it',
    (leader, before, nodes) => {
      nodes.stalledDisks.add(leader.id);
      return getRaftStatus(leader).commit > before;
    },
  ],
  ['after it has applied the change', (leader) => isJoint(leader)],
  [
    'before the joint configuration is left',
    (leader, before) => isJoint(leader) && getRaftStatus(leader).lastIndex > before + 1,
  ],
];

test.each(crashes)('two voters are replaced at once, and the leader crashes %s', (_when, shouldCrash) => {
  const nodes = startTestCluster(3);
  for (const id of [4, 5]) joinAsLearner(nodes, id);
  const leaders = new Leaders();
  const leader = nodes.leader();
  writeAndWait(nodes, leader, 'acknowledged');
  for (const id of [4, 5]) waitForCatchUp(nodes, id);
  const others = nodes.running.map(({ id }) => id).filter((id) => id < 4 && id !== leader.id);
  const before = getRaftStatus(leader).lastIndex;
  const steps = [buildPromoteStep(4), buildPromoteStep(5), ...others.map((id) => buildRemoveStep(id))];
  startMembershipChange(leader, { steps });
  advanceUntil(nodes, leaders, () => shouldCrash(leader, before, nodes));
  const disk = nodes.crash(leader.id);
  nodes.stalledDisks.clear();
  // With one of five nodes down, the change is either discarded or completed by the next leader.
  const crashedMs = nodes.time.nowMs;
  advanceUntil(nodes, leaders, () => nodes.time.nowMs > crashedMs + 3_000);
  nodes.start(
    leader.id,
    [1, 2, 3].map((id) => nodes.get(id).id),
    { incarnation: 100 + leader.id, ...disk },
  );
  const isSettled = (): boolean => {
    const leading = nodes.running.filter(({ node }) => node.status().raft.role === 'leader');
    const memberships = nodes.running
      .filter(({ node }) => node.status().membershipStatus === 'member')
      .map((node) => JSON.stringify(getNodeMembership(node)));
    return leading.length === 1 && !leading.some(isJoint) && new Set(memberships).size === 1;
  };
  advanceUntil(nodes, leaders, isSettled);
  const { voters } = getNodeMembership(nodes.leader());
  expect([
    [1, 2, 3],
    [leader.id, 4, 5],
  ]).toContainEqual(voters);
  writeAndWait(nodes, nodes.leader(), 'afterwards');
  expect(nodes.leader().machine.texts.map((text) => text.split(':')[1])).toEqual(['acknowledged', 'afterwards']);
});
