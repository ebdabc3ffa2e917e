import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { changeMembership } from './membership.ts';
import { createMembership } from './test-cluster.fixture.ts';
import type { Membership, MembershipChange, MembershipStep } from './types.ts';

const change = (transition: MembershipChange['transition'], ...steps: readonly MembershipStep[]): MembershipChange => ({
  transition,
  steps,
  context: new Uint8Array(0),
});
const addVoter = (node: number): MembershipStep => ({ kind: 'add-voter', node: NodeId(node) });
const addLearner = (node: number): MembershipStep => ({ kind: 'add-learner', node: NodeId(node) });
const remove = (node: number): MembershipStep => ({ kind: 'remove', node: NodeId(node) });
const leave = change('auto');

function applyChange(membership: Membership, proposal: MembershipChange): Membership {
  const outcome = changeMembership(membership, proposal);
  if (outcome.kind === 'refused') throw new Error(outcome.rule);
  return outcome.membership;
}

describe('rejects a membership change', () => {
  const three = createMembership([1, 2, 3]);
  const joint = applyChange(three, change('joint-explicit', addVoter(4)));
  const cases: readonly (readonly [string, Membership, MembershipChange, string])[] = [
    ['that removes the last voter', createMembership([1]), change('auto', remove(1)), 'at least one voter'],
    ['that makes the last voter a learner', createMembership([1]), change('auto', addLearner(1)), 'at least one voter'],
    ['that removes all voters', three, change('auto', remove(1), remove(2), remove(3)), 'at least one voter'],
    ['in a joint configuration', joint, change('auto', addVoter(5)), 'must be left'],
    [
      'that enters a joint configuration twice',
      joint,
      change('joint-implicit', addVoter(5), addVoter(6)),
      'must be left',
    ],
    ['that leaves a non-joint configuration', three, leave, 'only a joint configuration'],
    [
      'that enters a joint configuration from an empty one',
      createMembership([]),
      change('joint-explicit', addVoter(1)),
      'without voters',
    ],
  ];
  for (const [title, membership, proposal, rule] of cases) {
    test(title, () =>
      expect(changeMembership(membership, proposal)).toMatchObject({
        kind: 'refused',
        rule: expect.stringContaining(rule),
      }),
    );
  }
});

describe('a membership change', () => {
  test('with one step needs no joint configuration', () => {
    expect(applyChange(createMembership([1, 2]), change('auto', addVoter(3)))).toEqual(createMembership([1, 2, 3]));
    expect(applyChange(createMembership([1, 2, 3]), change('auto', remove(1)))).toEqual(createMembership([2, 3]));
  });

  test('with several steps enters a joint configuration with auto-leave', () => {
    const joint = applyChange(createMembership([1, 2, 3]), change('auto', remove(1), addVoter(4)));
    expect(joint).toMatchObject({ voters: [2, 3, 4], votersOutgoing: [1, 2, 3], autoLeave: true });
    expect(applyChange(joint, leave)).toEqual(createMembership([2, 3, 4]));
  });

  test('with one step honors a requested joint transition', () => {
    expect(applyChange(createMembership([1]), change('joint-implicit', addVoter(2)))).toMatchObject({
      votersOutgoing: [1],
      autoLeave: true,
    });
    expect(applyChange(createMembership([1]), change('joint-explicit', addVoter(2)))).toMatchObject({
      votersOutgoing: [1],
      autoLeave: false,
    });
  });

  test('lets a demoted voter vote until the joint configuration is left', () => {
    const joint = applyChange(createMembership([1, 2, 3]), change('joint-explicit', addLearner(3), addVoter(4)));
    expect(joint).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [1, 2, 3], learners: [], learnersNext: [3] });
    expect(applyChange(joint, leave)).toEqual(createMembership([1, 2, 4], [3]));
  });

  test('promotes a learner', () => {
    expect(applyChange(createMembership([1], [2]), change('auto', addVoter(2)))).toEqual(createMembership([1, 2]));
  });

  test('that updates an address, adds an existing voter or removes a non-member is a no-op', () => {
    const three = createMembership([1, 2, 3]);
    expect(applyChange(three, change('auto', { kind: 'update', node: NodeId(2) }))).toEqual(three);
    expect(applyChange(three, change('auto', addVoter(2)))).toEqual(three);
    expect(applyChange(three, change('auto', remove(9)))).toEqual(three);
  });

  test('keeps nodes sorted by ID', () => {
    expect(applyChange(createMembership([20, 100]), change('auto', addVoter(3))).voters).toEqual([3, 20, 100]);
  });
});
