import { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { Membership } from '@lockstep/core/raft/types';
import { expect, test } from 'vitest';
import { planPromotion, type StandbyReport, type StandbyResponse } from './plan-promotion.ts';

type Given = Partial<StandbyReport> | 'down';
type Roles = {
  readonly primaryRegion?: string;
  readonly voters?: readonly number[];
  readonly outgoing?: readonly number[];
};

function plan(
  west: readonly Given[],
  { primaryRegion = 'east', voters = [7, 8, 9], outgoing = [] }: Roles = {},
): unknown {
  const memberList = { index: LogIndex(0), epoch: 0, members: [], removed: [], primaryRegion };
  const roles = { voters: voters.map(NodeId), votersOutgoing: outgoing.map(NodeId), learners: [], learnersNext: [] };
  const membership: Membership = { ...roles, autoLeave: false, memberList };
  const responses = west.map((given, at): StandbyResponse => {
    const node = { node: NodeId(at + 1), name: `west-${at + 1}` };
    if (given === 'down') return { kind: 'refused', code: 'unavailable', message: 'is down', node };
    return { kind: 'report', lastTerm: 2, lastIndex: 10, lastEntryMs: 1, hearsLeader: false, ...given, node };
  });
  const result = planPromotion(membership, 'west', responses);
  if (result.state === 'ready') return result.survivor.node.name;
  return result.state === 'refused' ? result.reason : result.state;
}

test.each<readonly [string, readonly Given[], string]>([
  ['the highest term before the highest index', [{ lastIndex: 99 }, { lastTerm: 3 }, {}], 'west-2'],
  ['the highest index', [{}, 'down', { lastIndex: 11 }], 'west-3'],
  ['the lowest id among equal logs', ['down', {}, {}], 'west-2'],
  ['nothing while one node hears a leader', [{}, {}, { hearsLeader: true }], 'west-3 hears a leader'],
  ['nothing without a majority', [{}, 'down', 'down'], '(west-2: is down; west-3: is down)'],
  ['nothing with half of the nodes', [{}, 'down'], 'a majority'],
  ['nothing while the winner restarts', ['down', { candidate: NodeId(1) }, {}], 'promoting'],
  ['a node again after a candidate has given up', [{}, { candidate: NodeId(1) }, {}], 'west-1'],
])('chooses %s', (_name, west, expected) => {
  expect(plan(west)).toContain(expected);
});

test('leaves a primary alone, unless the joint change of a switch needs the lost region', () => {
  const primary = { primaryRegion: 'west', voters: [1, 2, 3] };
  expect(plan([{ hearsLeader: true }, {}, {}], primary)).toBe('primary');
  expect(plan([{}, {}, 'down'], primary)).toContain('has a quorum of the voters');
  expect(plan([{}, {}, {}], { ...primary, outgoing: [1, 7, 8, 9] })).toBe('west-1');
});
