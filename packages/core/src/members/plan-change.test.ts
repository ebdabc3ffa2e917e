import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import type { MembershipStep, MemberList } from '../raft/types.ts';
import type { LeaderClusterView } from './members-view.ts';
import {
  type MembershipChangePlan,
  type MembershipChangeRules,
  planMembershipChange,
  type RequestedMembershipChange,
} from './plan-change.ts';
import {
  buildAddLearnerStep,
  buildMember,
  buildPromoteStep,
  buildRemoveStep,
  buildUpdateStep,
} from './test-members.fixture.ts';

const silentMsMax = 2_000;
const lagEntriesMax = 10;
const lastIndex = 100;
const rules: MembershipChangeRules = { ifMembershipIndex: undefined, votersMin: 1, lagEntriesMax, silentMsMax };

interface ClusterSpec {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
  readonly outgoing?: readonly number[];
  /** Nodes whose last contact is older than `silentMsMax`. */
  readonly dead?: readonly number[];
  readonly neverContacted?: readonly number[];
  readonly behind?: { readonly [node: number]: number };
  readonly snapshotting?: readonly number[];
  readonly full?: readonly number[];
  readonly removed?: readonly number[];
  readonly isReady?: boolean;
  readonly isChangePending?: boolean;
}

/** Builds a view with node 1 as leader. */
function buildView(spec: ClusterSpec): LeaderClusterView {
  const { voters, learners = [], outgoing = [], dead = [], neverContacted = [], behind = {}, snapshotting = [] } = spec;
  const nodes = [...new Set([...voters, ...outgoing, ...learners])].sort((a, b) => a - b);
  const memberList: MemberList = {
    index: LogIndex(7),
    epoch: 0,
    members: nodes.map((node) => buildMember(node)),
    removed: (spec.removed ?? []).map((node) => ({ node: NodeId(node), pin: '' })),
  };
  const silent = (node: number): number | undefined =>
    neverContacted.includes(node) ? undefined : dead.includes(node) ? silentMsMax + 1 : silentMsMax;
  return {
    leader: NodeId(1),
    term: Term(3),
    commit: LogIndex(lastIndex),
    lastIndex: LogIndex(lastIndex),
    membership: {
      voters: voters.map(NodeId),
      votersOutgoing: outgoing.map(NodeId),
      learners: learners.map(NodeId),
      learnersNext: [],
      autoLeave: outgoing.length > 0,
      memberList,
    },
    isReady: spec.isReady ?? true,
    isChangePending: spec.isChangePending ?? false,
    health: nodes.map((node) => ({
      node: NodeId(node),
      match: LogIndex(lastIndex - (behind[node] ?? 0)),
      silentMs: node === 1 ? 0 : silent(node),
      isBehindLog: snapshotting.includes(node),
      hasProvenKeys: true,
      problems: spec.full?.includes(node) === true ? ['disk-full'] : [],
    })),
  };
}

function plan(
  spec: ClusterSpec,
  steps: readonly MembershipStep[],
  more: Partial<MembershipChangeRules & RequestedMembershipChange> = {},
): MembershipChangePlan {
  const { members = [], ...changed } = more;
  return planMembershipChange(buildView(spec), { steps, members }, { ...rules, ...changed });
}

const three: ClusterSpec = { voters: [1, 2, 3] };

describe('refuses a change', () => {
  const cases: readonly (readonly [string, MembershipChangePlan, string, string])[] = [
    [
      'with a stale membership index',
      plan(three, [buildRemoveStep(3)], { ifMembershipIndex: LogIndex(6) }),
      'membership-index-mismatch',
      'the membership index is 7, not 6: read the membership again',
    ],
    [
      'by a new leader',
      plan({ ...three, isReady: false, isChangePending: true }, [buildRemoveStep(3)]),
      'not-ready',
      'the leader is new: no entry of its term is committed yet',
    ],
    [
      'while another is pending',
      plan({ ...three, isChangePending: true }, [buildRemoveStep(3)]),
      'change-pending',
      'another membership change is pending',
    ],
    [
      'while joint',
      plan({ voters: [1, 2], outgoing: [1, 3] }, [buildRemoveStep(2)]),
      'joint',
      'another change is in progress: the joint configuration must be left first',
    ],
    [
      'that re-adds a removed node',
      plan({ ...three, removed: [4] }, [buildAddLearnerStep(4)]),
      'removed',
      'node 4 was removed: it must join under a new id',
    ],
    ['that removes a non-member', plan(three, [buildRemoveStep(4)]), 'not-member', 'node 4 is not a member'],
    ['that updates a non-member', plan(three, [buildUpdateStep(4)]), 'not-member', 'node 4 is not a member'],
    [
      'that promotes a non-member',
      plan(three, [buildPromoteStep(4)]),
      'not-member',
      'node 4 is not a member: add it as a learner first',
    ],
    ['that promotes a voter', plan(three, [buildPromoteStep(3)]), 'no-change', 'node 3 is a voter already'],
    [
      'that adds an existing learner',
      plan({ ...three, learners: [4] }, [buildAddLearnerStep(4)]),
      'no-change',
      'node 4 is a learner already',
    ],
    [
      'that promotes an unreachable learner',
      plan({ ...three, learners: [4], dead: [4] }, [buildPromoteStep(4)]),
      'not-caught-up',
      'node 4 has been unreachable for over 2000 ms',
    ],
    [
      'that promotes a learner that never connected',
      plan({ ...three, learners: [4], neverContacted: [4] }, [buildPromoteStep(4)]),
      'not-caught-up',
      'node 4 has been unreachable for over 2000 ms',
    ],
    [
      'that promotes a learner during a snapshot transfer',
      plan({ ...three, learners: [4], snapshotting: [4] }, [buildPromoteStep(4)]),
      'not-caught-up',
      'node 4 is still being sent a snapshot',
    ],
    [
      'that promotes one entry too early',
      plan({ ...three, learners: [4], behind: { 4: 11 } }, [buildPromoteStep(4)]),
      'not-caught-up',
      'node 4 is 11 entries behind, at most 10 are allowed',
    ],
    [
      'that removes the last voter',
      plan({ voters: [1], learners: [2] }, [buildRemoveStep(1)]),
      'last-voter',
      'a cluster keeps at least one voter',
    ],
    [
      'that demotes the last voter',
      plan({ voters: [1] }, [buildAddLearnerStep(1)]),
      'last-voter',
      'a cluster keeps at least one voter',
    ],
    [
      'that leaves too few voters',
      plan(three, [buildRemoveStep(3)], { votersMin: 3 }),
      'voters-min',
      '2 voters would be left, but at least 3 are required',
    ],
    [
      'that loses the quorum',
      plan({ ...three, dead: [3] }, [buildRemoveStep(2)]),
      'quorum-lost',
      'only 1 of 2 voters would be able to store writes, and the quorum is 2: n3 has been unreachable for over 2000 ms',
    ],
    [
      'that loses the quorum through a demotion',
      plan({ ...three, dead: [3] }, [buildAddLearnerStep(2)]),
      'quorum-lost',
      'only 1 of 2 voters would be able to store writes, and the quorum is 2: n3 has been unreachable for over 2000 ms',
    ],
    [
      'that promotes a full learner',
      plan({ ...three, learners: [4], full: [4] }, [buildPromoteStep(4)]),
      'not-caught-up',
      'node 4 has a full disk',
    ],
    [
      'that removes a full voter beside a dead one',
      plan({ ...three, full: [2], dead: [3] }, [buildRemoveStep(2)]),
      'quorum-lost',
      'only 1 of 2 voters would be able to store writes, and the quorum is 2: n3 has been unreachable for over 2000 ms',
    ],
    [
      'that relies on a voter without its snapshot',
      plan({ ...three, snapshotting: [3] }, [buildRemoveStep(2)]),
      'quorum-lost',
      'only 1 of 2 voters would be able to store writes, and the quorum is 2: n3 is still being sent a snapshot',
    ],
    [
      'that replaces an incarnation',
      plan(three, [buildUpdateStep(2)], { members: [buildMember(2, { incarnation: 9 })] }),
      'invalid',
      'node 2 came back with another disk: it must join under a new id',
    ],
  ];
  test.each(cases)('%s', (_claim, { refusals }, reason, text) => {
    expect(refusals).toEqual([{ reason, text }]);
  });

  test('and lists all applicable reasons', () => {
    const { refusals } = plan({ ...three, dead: [2, 3], isReady: false }, [buildPromoteStep(4), buildRemoveStep(1)], {
      ifMembershipIndex: LogIndex(1),
      votersMin: 5,
    });
    expect(refusals.map(({ reason }) => reason)).toEqual([
      'membership-index-mismatch',
      'not-ready',
      'not-member',
      'quorum-lost',
      'no-target',
    ]);
  });
});

describe('allows a change', () => {
  test.each([
    ['with a matching membership index', three, [buildRemoveStep(3)], { ifMembershipIndex: LogIndex(7) }],
    ['that removes a dead voter of three', { ...three, dead: [3] }, [buildRemoveStep(3)], {}],
    ['that removes a dead voter of two', { voters: [1, 2], dead: [2] }, [buildRemoveStep(2)], {}],
    ['that removes a dead voter of five', { voters: [1, 2, 3, 4, 5], dead: [4, 5] }, [buildRemoveStep(5)], {}],
    ['that removes a dead voter beside a full one', { ...three, full: [2], dead: [3] }, [buildRemoveStep(3)], {}],
    ['that adds a voter to full ones', { ...three, learners: [4], full: [1, 2, 3] }, [buildPromoteStep(4)], {}],
    ['that leaves exactly votersMin voters', three, [buildRemoveStep(3)], { votersMin: 2 }],
    ['that adds a learner while below votersMin', three, [buildAddLearnerStep(4)], { votersMin: 5 }],
    [
      'that adds a voter while below votersMin',
      { voters: [1], learners: [2] },
      [buildPromoteStep(2)],
      { votersMin: 3 },
    ],
    [
      'that promotes a learner at the lag limit',
      { ...three, learners: [4], behind: { 4: 10 } },
      [buildPromoteStep(4)],
      {},
    ],
    ['that removes a learner, dead or not', { ...three, learners: [4], dead: [4] }, [buildRemoveStep(4)], {}],
    [
      'that updates an address while the quorum is lost',
      { ...three, dead: [2, 3] },
      [buildUpdateStep(2)],
      { members: [buildMember(2, { peerAddress: 'x:1' })] },
    ],
  ] as const)('%s', (_claim, spec, steps, more) => {
    expect(plan(spec, steps, more).refusals).toEqual([]);
  });
});

describe('a plan', () => {
  test('reports the quorum before and after', () => {
    const { before, after, isJoint, membershipIndex } = plan({ ...three, learners: [4], dead: [3] }, [
      buildPromoteStep(4),
    ]);
    expect(membershipIndex).toBe(7);
    expect(isJoint).toBe(false);
    expect(before).toEqual({
      voters: [1, 2, 3],
      learners: [4],
      quorum: 2,
      reachable: 2,
      failuresTolerated: 1,
      failuresLeft: 0,
    });
    expect(after).toEqual({
      voters: [1, 2, 3, 4],
      learners: [],
      quorum: 3,
      reachable: 3,
      failuresTolerated: 1,
      failuresLeft: 0,
    });
  });

  test('reports the effect of a refused change', () => {
    const { after, refusals } = plan({ ...three, dead: [3] }, [buildRemoveStep(2)]);
    expect(refusals).toHaveLength(1);
    expect(after).toMatchObject({ voters: [1, 3], quorum: 2, reachable: 1, failuresTolerated: 0, failuresLeft: -1 });
  });

  test('uses joint consensus for several steps and reports the final failure tolerance', () => {
    const replaced = plan({ ...three, learners: [4] }, [buildPromoteStep(4), buildRemoveStep(3)]);
    expect(replaced).toMatchObject({ isJoint: true, refusals: [] });
    expect(replaced.after).toMatchObject({ voters: [1, 2, 4], failuresTolerated: 1 });
  });

  test('reports the weaker voter set of a joint configuration', () => {
    const { before } = plan({ voters: [1, 4, 5], outgoing: [1, 2, 3], dead: [2, 3] }, [buildRemoveStep(5)]);
    expect(before).toMatchObject({ voters: [1, 2, 3], reachable: 1, failuresLeft: -1 });
  });

  test('reports the leader’s removal or demotion', () => {
    expect(plan(three, [buildRemoveStep(1)]).isLeaderLeaving).toBe(true);
    expect(plan(three, [buildAddLearnerStep(1)]).isLeaderLeaving).toBe(true);
    expect(plan(three, [buildRemoveStep(2)]).isLeaderLeaving).toBe(false);
  });

  test('requires an existing voter to remain if the leader leaves', () => {
    const spec = { voters: [1, 2], learners: [3] };
    expect(plan(spec, [buildPromoteStep(3), buildRemoveStep(1)]).refusals).toEqual([]);
    expect(plan(spec, [buildPromoteStep(3), buildRemoveStep(1), buildRemoveStep(2)]).refusals).toEqual([
      {
        reason: 'invalid',
        text: 'node 1 is the leader and no current voter would remain to succeed it: promote the new voter in a separate change first',
      },
    ]);
  });
});
