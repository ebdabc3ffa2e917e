import { NodeId } from '@lockstep/contract/ids';
import type { MembershipStep } from '@lockstep/core/raft/types';
import { describe, expect, test } from 'vitest';
import { ScenarioHarness, toMember } from './scenario-harness.fixture.ts';

const addVoter = (node: number): MembershipStep => ({ kind: 'add-voter', node: NodeId(node) });
const addLearner = (node: number): MembershipStep => ({ kind: 'add-learner', node: NodeId(node) });
const remove = (node: number): MembershipStep => ({ kind: 'remove', node: NodeId(node) });

/** Adds nodes 4 and 5 as learners and waits for them to catch up. */
function addLearners(harness: ScenarioHarness): void {
  harness.leader();
  for (const id of [4, 5]) {
    const node = harness.cluster.newNode();
    harness.changeUntilApplied({ steps: [addLearner(id)], members: [toMember(node)] });
    harness.advanceUntil(() => (node.machine?.state.index ?? 0) >= harness.cluster.checker.committed.lastIndex);
  }
  // Wait for one more membership change, in which the leader records the new nodes' data directory IDs.
  harness.advance(1_000);
}

describe('replacing two voters at once', () => {
  test('leaves joint consensus regardless of when the leader crashes', () => {
    for (let count = 1; count <= 40; count++) {
      using harness = new ScenarioHarness(3);
      addLearners(harness);
      const leader = harness.leader();
      const outgoing = [1, 2, 3].filter((id) => id !== leader.id);
      leader.crashAtEffect(count);
      const pending = harness.change(leader, { steps: [addVoter(4), addVoter(5), ...outgoing.map(remove)] });
      harness.advanceUntil(() => !leader.isUp, 500);
      harness.advance(300);
      leader.start();
      // The last steps send the commit index, after the leader has saved and acknowledged the change.
      if (pending.result !== undefined)
        expect([pending.result.kind, leader.consensus?.status().membership]).toMatchObject([
          'changed',
          { voters: [leader.id, 4, 5], votersOutgoing: [] },
        ]);
      harness.finish();
      const { committed } = harness.cluster.checker;
      expect(committed.votingAt(committed.lastIndex)?.votersOutgoing).toEqual([]);
    }
  });

  test('stalls without a majority of the outgoing voters and completes when they return', () => {
    using harness = new ScenarioHarness(3);
    addLearners(harness);
    const leader = harness.leader();
    const outgoing = [1, 2, 3].filter((id) => id !== leader.id);
    harness.change(leader, { steps: [addVoter(4), addVoter(5), ...outgoing.map(remove)] });
    const { committed } = harness.cluster.checker;
    harness.advanceUntil(() => committed.votingAt(committed.lastIndex)?.votersOutgoing.length === 3);
    for (const id of outgoing) harness.node(id).crash();
    const last = committed.lastIndex;
    const write = harness.write(leader, 'in between');
    harness.advance(5_000);
    expect(committed.lastIndex).toBe(last);
    expect(write.result?.kind).not.toBe('applied');
    harness.finish();
    expect(committed.votingAt(committed.lastIndex)).toMatchObject({ votersOutgoing: [] });
  });
});
