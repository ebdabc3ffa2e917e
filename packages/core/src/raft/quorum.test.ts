import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { computeQuorumIndex, type Voters, tallyVotes } from './quorum.ts';

const voters = (incoming: readonly number[], outgoing: readonly number[] = []): Voters => ({
  incoming: incoming.map(NodeId),
  outgoing: outgoing.map(NodeId),
});

describe('the quorum index', () => {
  const cases: readonly (readonly [string, Voters, { readonly [node: number]: number }, number])[] = [
    ['is the match index of a single voter', voters([1]), { 1: 7 }, 7],
    ['is the lower of two', voters([1, 2]), { 1: 7, 2: 3 }, 3],
    ['is the median of three', voters([1, 2, 3]), { 1: 9, 2: 1, 3: 5 }, 5],
    ['is the third of four', voters([1, 2, 3, 4]), { 1: 9, 2: 8, 3: 5, 4: 1 }, 5],
    ['is the third of five', voters([1, 2, 3, 4, 5]), { 1: 1, 2: 2, 3: 3, 4: 4, 5: 5 }, 3],
    ['treats a missing acknowledgement as 0', voters([1, 2, 3]), { 1: 9 }, 0],
    ['ignores non-voters', voters([1, 2, 3]), { 1: 9, 4: 9, 5: 9, 6: 9 }, 0],
    ['needs both halves of a joint configuration', voters([1, 2, 3], [3, 4, 5]), { 1: 9, 2: 9, 3: 9, 4: 2 }, 2],
    ['can be held back by the incoming half', voters([1, 2, 3], [3, 4, 5]), { 3: 9, 4: 9, 5: 9, 1: 1 }, 1],
  ];
  for (const [title, config, acknowledged, expected] of cases) {
    test(title, () => expect(computeQuorumIndex(config, (node) => LogIndex(acknowledged[node] ?? 0))).toBe(expected));
  }

  test('matches a sort-based reference for 1 to 9 voters', () => {
    for (let count = 1; count <= 9; count += 1) {
      const ids = Array.from({ length: count }, (_, at) => at + 1);
      const indexes = ids.map((id) => (id * 7919) % 23);
      const expected = indexes.toSorted((a, b) => b - a)[Math.floor(count / 2)];
      expect(computeQuorumIndex(voters(ids), (node) => LogIndex(indexes[node - 1] ?? 0))).toBe(expected);
    }
  });
});

describe('a vote', () => {
  const cases: readonly (readonly [string, Voters, { readonly [node: number]: boolean }, string])[] = [
    ['is won by a majority', voters([1, 2, 3]), { 1: true, 2: true }, 'won'],
    ['is pending without a majority', voters([1, 2, 3]), { 1: true }, 'pending'],
    ['is lost when a majority is impossible', voters([1, 2, 3]), { 1: true, 2: false, 3: false }, 'lost'],
    ['is lost if one of two voters rejects', voters([1, 2]), { 1: true, 2: false }, 'lost'],
    ['ignores non-voters', voters([1, 2, 3]), { 1: true, 4: true, 5: true }, 'pending'],
    [
      'needs both halves of a joint configuration',
      voters([1, 2, 3], [4, 5, 6]),
      { 1: true, 2: true, 4: true },
      'pending',
    ],
    ['is lost if either half rejects', voters([1, 2, 3], [4, 5, 6]), { 1: true, 2: true, 4: false, 5: false }, 'lost'],
    ['is won with a majority in both halves', voters([1, 2, 3], [3, 4, 5]), { 2: true, 3: true, 4: true }, 'won'],
  ];
  for (const [title, config, votes, expected] of cases) {
    test(title, () => expect(tallyVotes(config, (node) => votes[node])).toBe(expected));
  }
});
