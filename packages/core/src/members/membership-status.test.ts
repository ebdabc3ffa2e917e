import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import type { Membership, MemberList } from '../raft/types.ts';
import {
  isBarredFromVoting,
  markExcludedByForcedRecovery,
  inferOwnStatusFromPeerRejection,
  getMembershipStatus,
} from './membership-status.ts';
import { buildMember } from './test-members.fixture.ts';

const memberList: MemberList = {
  index: LogIndex(5),
  epoch: 2,
  members: [buildMember(1), buildMember(2)],
  removed: [{ node: NodeId(3), pin: 'p' }],
};
const membership: Membership = {
  voters: [NodeId(1), NodeId(2)],
  votersOutgoing: [],
  learners: [NodeId(4)],
  learnersNext: [],
  autoLeave: false,
  memberList,
};

test('derives a node’s status from the membership', () => {
  expect([1, 4, 3, 9].map((node) => getMembershipStatus(membership, NodeId(node)))).toEqual([
    'member',
    'member',
    'removed',
    'joining',
  ]);
});

describe('a peer’s refusal', () => {
  test('is ignored from an earlier epoch, means removed in the same epoch and excluded in a later one', () => {
    const statuses = [1, 2, 3].map((epoch) =>
      inferOwnStatusFromPeerRejection({ kind: 'removed', epoch, index: 9 }, memberList),
    );
    expect(statuses).toEqual([undefined, 'removed', 'excluded']);
    expect(inferOwnStatusFromPeerRejection({ kind: 'removed', epoch: 0, index: 9 }, undefined)).toBe('removed');
  });

  test('fences a node with a different disk', () => {
    expect(inferOwnStatusFromPeerRejection({ kind: 'other-disk', incarnation: 7 }, memberList)).toBe('disk-mismatch');
    expect((['joining', 'member', 'removed', 'excluded', 'disk-mismatch'] as const).filter(isBarredFromVoting)).toEqual(
      ['excluded', 'disk-mismatch'],
    );
  });

  test('from a later epoch persists across restarts', () => {
    const stored = markExcludedByForcedRecovery(membership, NodeId(2), 3);
    expect(getMembershipStatus(stored, NodeId(2))).toBe('excluded');
    expect(stored).toMatchObject({
      voters: [1, 2],
      memberList: { index: 5, epoch: 3, removed: [{ node: 2, pin: 'pin2' }, { node: 3 }] },
    });
    expect(inferOwnStatusFromPeerRejection({ kind: 'removed', epoch: 2, index: 9 }, stored.memberList)).toBeUndefined();
  });

  test('persists on a node with an empty membership', () => {
    const { memberList: _, ...empty } = { ...membership, voters: [], learners: [] };
    expect(getMembershipStatus(markExcludedByForcedRecovery(empty, NodeId(9), 1), NodeId(9))).toBe('removed');
  });
});
