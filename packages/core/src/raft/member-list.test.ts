import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { clusterMembersMax, removedMemberRecordsMax } from './limits.ts';
import { changeMembership } from './membership.ts';
import { encodeMembers } from './member-list-codec.ts';
import { createMembership } from './test-cluster.fixture.ts';
import type { Member, Membership, MembershipChange, MembershipStep, MemberList } from './types.ts';

const changeIndex = LogIndex(7);
const addVoter = (node: number): MembershipStep => ({ kind: 'add-voter', node: NodeId(node) });
const addLearner = (node: number): MembershipStep => ({ kind: 'add-learner', node: NodeId(node) });
const update = (node: number): MembershipStep => ({ kind: 'update', node: NodeId(node) });
const remove = (node: number): MembershipStep => ({ kind: 'remove', node: NodeId(node) });

function member(node: number, changes: Partial<Member> = {}): Member {
  const address = `n${node}:1`;
  const addresses = { peerAddress: address, apiAddress: `https://${address}`, grpcAddress: address };
  return { node: NodeId(node), name: `n${node}`, ...addresses, pin: `pin${node}`, incarnation: 100 + node, ...changes };
}

function createMemberList(members: readonly Member[], changes: Partial<MemberList> = {}): MemberList {
  return { index: LogIndex(1), epoch: 0, members, removed: [], ...changes };
}

const three: Membership = {
  ...createMembership([1, 2, 3]),
  memberList: createMemberList([member(1), member(2), member(3)]),
};

function change(steps: readonly MembershipStep[], ...updates: readonly Member[]): MembershipChange {
  return { transition: 'auto', steps, context: encodeMembers(updates) };
}

function applyChange(membership: Membership, proposal: MembershipChange, index: LogIndex = changeIndex): Membership {
  const outcome = changeMembership(membership, proposal, index);
  if (outcome.kind === 'refused') throw new Error(outcome.rule);
  return outcome.membership;
}

describe('rejects a member list change', () => {
  const afterRemoval = applyChange(three, change([remove(3)]));
  const malformed = { transition: 'auto', steps: [update(1)], context: Uint8Array.of(9) } as const;
  const full: Membership = {
    ...createMembership(
      [1],
      Array.from({ length: clusterMembersMax - 1 }, (_, n) => n + 2),
    ),
    memberList: createMemberList(Array.from({ length: clusterMembersMax }, (_, n) => member(n + 1))),
  };
  const cases: readonly (readonly [string, Membership, MembershipChange, string])[] = [
    [
      'that re-adds a removed node',
      afterRemoval,
      change([addLearner(3)], member(3)),
      'node 3 was removed: it must join under a new id',
    ],
    ['that re-adds a removed node without member details', afterRemoval, change([addVoter(3)]), 'node 3 was removed'],
    ['that describes a non-member', three, change([update(1)], member(4)), 'describes node 4, which is not a member'],
    [
      'that describes the node it removes',
      three,
      change([remove(3)], member(3)),
      'describes node 3, which is not a member',
    ],
    [
      'that changes a member’s incarnation',
      three,
      change([update(2)], member(2, { incarnation: 9 })),
      'node 2 came back with another disk',
    ],
    [
      'that clears a member’s incarnation',
      three,
      change([update(2)], member(2, { incarnation: 0 })),
      'node 2 came back with another disk',
    ],
    [
      'that gives two members the same key',
      three,
      change([addLearner(4)], member(4, { pin: 'pin2' })),
      'may not have the same key',
    ],
    ['with a malformed context', three, malformed, 'has format 9'],
    [
      'that exceeds the member limit',
      full,
      change([addLearner(999)], member(999)),
      `at most ${clusterMembersMax} members`,
    ],
  ];
  test.each(cases)('%s', (_title, membership, proposal, rule) => {
    expect(changeMembership(membership, proposal, changeIndex)).toMatchObject({
      kind: 'refused',
      rule: expect.stringContaining(rule),
    });
  });
});

describe('the member list', () => {
  test('records the member details and index of a change', () => {
    const { memberList } = applyChange(three, change([addLearner(4)], member(4)));
    expect(memberList).toEqual(createMemberList([member(1), member(2), member(3), member(4)], { index: changeIndex }));
  });

  test('updates only its index if a change has no member details', () => {
    const learner = applyChange(three, change([addLearner(4)], member(4)));
    const voter = applyChange(learner, change([addVoter(4)]), LogIndex(9));
    expect(voter.memberList).toEqual({ ...learner.memberList, index: 9 });
  });

  test('accepts a new address, a new key and a first incarnation', () => {
    const bootstrapped = { ...createMembership([1]), memberList: createMemberList([member(1, { incarnation: 0 })]) };
    const known = applyChange(bootstrapped, change([update(1)], member(1)));
    expect(known.memberList?.members).toEqual([member(1)]);
    const moved = member(1, { peerAddress: 'elsewhere:1', pin: 'new' });
    expect(applyChange(known, change([update(1)], moved)).memberList?.members).toEqual([moved]);
    expect(known.voters).toEqual([1]);
  });

  test('is created by the first change with member details', () => {
    expect(applyChange(createMembership([1]), change([addVoter(2)]))).toEqual(createMembership([1, 2]));
    expect(applyChange(createMembership([1]), change([addVoter(2)], member(2))).memberList).toEqual(
      createMemberList([member(2)], { index: changeIndex }),
    );
  });

  test('adds a tombstone for a removed voter when the joint configuration ends', () => {
    const joint = applyChange(three, change([addVoter(4), remove(3)], member(4)));
    expect(joint.memberList?.members.map(({ node }) => node)).toEqual([1, 2, 3, 4]);
    expect(joint.memberList?.removed).toEqual([]);
    const left = applyChange(joint, change([]), LogIndex(8));
    expect(left.memberList?.members.map(({ node }) => node)).toEqual([1, 2, 4]);
    expect(left.memberList?.removed).toEqual([{ node: 3, pin: 'pin3' }]);
  });

  test('keeps the details of a demoted voter', () => {
    expect(applyChange(three, change([addLearner(3)])).memberList).toEqual({ ...three.memberList, index: changeIndex });
  });
});

test('drops the oldest tombstones above the limit', () => {
  const removed = Array.from({ length: removedMemberRecordsMax }, (_, n) => ({ node: NodeId(1000 + n), pin: '' }));
  const before = {
    ...three,
    memberList: createMemberList([member(1), member(2), member(3)], { removed: removed.slice(1) }),
  };
  const once = applyChange(before, change([remove(3)]));
  expect(once.memberList?.removed).toHaveLength(removedMemberRecordsMax);
  const twice = applyChange(once, change([remove(2)]));
  expect(twice.memberList?.removed.map(({ node }) => node)).toEqual([
    2,
    3,
    ...removed.slice(1, -1).map(({ node }) => node),
  ]);
});
