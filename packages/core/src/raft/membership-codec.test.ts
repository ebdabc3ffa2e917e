import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import {
  decodeMembershipChange,
  encodeMembershipChange,
  stepsPerMembershipChangeMax,
  membershipChangePayloadBytesMax,
} from './membership-codec.ts';
import type { MembershipChange, MembershipStep } from './types.ts';

const step: MembershipStep = { kind: 'add-voter', node: NodeId(7) };
const withSteps = (count: number): MembershipChange => ({
  transition: 'joint-implicit',
  steps: Array.from({ length: count }, () => step),
  context: new Uint8Array(0),
});
const withContext = (bytes: number): MembershipChange => ({
  transition: 'auto',
  steps: [],
  context: new Uint8Array(bytes),
});

describe('rejects a membership entry', () => {
  const node7 = [0, 0, 0, 0, 0, 0, 0, 7];
  const cases: readonly (readonly [string, readonly number[], string])[] = [
    ['that is empty', [], 'truncated'],
    ['with a truncated header', [1, 0], 'truncated'],
    ['with a truncated step', [1, 0, 1, 0, 0], 'truncated'],
    ['in a newer format', [2, 0, 0], 'format 2'],
    ['with an unknown transition', [1, 3, 0], 'unknown transition 3'],
    ['with an unknown step', [1, 0, 1, 4, ...node7], 'unknown step 4'],
    ['with node ID 0', [1, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0], 'node 0'],
    ['with a node ID above 53 bits', [1, 0, 1, 0, 0, 0x20, 0, 0, 0, 0, 0, 0], '53 bits'],
  ];
  for (const [title, bytes, rule] of cases) {
    test(title, () => {
      expect(() => decodeMembershipChange(Uint8Array.from(bytes))).toThrow(
        expect.objectContaining({ code: 'invalid-input' }),
      );
      expect(() => decodeMembershipChange(Uint8Array.from(bytes))).toThrow(rule);
    });
  }

  test('with too many steps, when encoding and decoding', () => {
    expect(() => encodeMembershipChange(withSteps(stepsPerMembershipChangeMax + 1))).toThrow('steps');
    const bytes = Uint8Array.from([
      1,
      0,
      stepsPerMembershipChangeMax + 1,
      ...Array.from({ length: stepsPerMembershipChangeMax + 1 }, () => [0, ...node7]).flat(),
    ]);
    expect(() => decodeMembershipChange(bytes)).toThrow('steps');
  });

  test('with an oversized context, when encoding and decoding', () => {
    expect(() => encodeMembershipChange(withContext(membershipChangePayloadBytesMax + 1))).toThrow('context');
    expect(() =>
      decodeMembershipChange(Uint8Array.from([1, 0, 0, ...new Uint8Array(membershipChangePayloadBytesMax + 1)])),
    ).toThrow('context');
  });

  test('with node ID 0, when encoding', () => {
    const steps: readonly MembershipStep[] = [{ kind: 'remove', node: NodeId(0) }];
    expect(() => encodeMembershipChange({ transition: 'auto', steps, context: new Uint8Array(0) })).toThrow('node 0');
  });
});

describe('a membership entry', () => {
  test('round-trips', () => {
    const change: MembershipChange = {
      transition: 'joint-explicit',
      steps: [
        { kind: 'add-voter', node: NodeId(Number.MAX_SAFE_INTEGER) },
        { kind: 'add-learner', node: NodeId(2) },
        { kind: 'remove', node: NodeId(1) },
        { kind: 'update', node: NodeId(256) },
      ],
      context: Uint8Array.from([9, 8, 7]),
    };
    expect(decodeMembershipChange(encodeMembershipChange(change))).toEqual(change);
  });

  test('holds as many steps and as much context as the limits allow', () => {
    expect(decodeMembershipChange(encodeMembershipChange(withSteps(stepsPerMembershipChangeMax)))).toEqual(
      withSteps(stepsPerMembershipChangeMax),
    );
    const change = withContext(membershipChangePayloadBytesMax);
    expect(decodeMembershipChange(encodeMembershipChange(change))).toEqual(change);
  });

  test('has a stable encoding', () => {
    const change: MembershipChange = {
      transition: 'joint-implicit',
      steps: [{ kind: 'remove', node: NodeId(258) }],
      context: Uint8Array.from([5]),
    };
    expect([...encodeMembershipChange(change)]).toEqual([1, 1, 1, 2, 0, 0, 0, 0, 0, 0, 1, 2, 5]);
  });
});
