import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { encodeMembershipChange } from '../raft/membership-codec.ts';
import { encodeMembers } from '../raft/roster-codec.ts';
import type { Member, MembershipStep } from '../raft/types.ts';
import { whyUnproven } from './unproven-leader.ts';

const [leader, self, newcomer] = [NodeId(2), NodeId(1), NodeId(3)];
const member = (node: NodeId, incarnation: number, pin = 'pin'): Member => ({
  node,
  name: `node-${node}`,
  peerAddress: `${node}:1`,
  apiAddress: '',
  grpcAddress: '',
  pin,
  incarnation,
});

function whyChange(steps: readonly MembershipStep[], told: readonly Member[]): string | undefined {
  const data = encodeMembershipChange({ transition: 'auto', steps, context: encodeMembers(told) });
  const entry = { index: LogIndex(8), term: Term(5), type: 'membership', data } as const;
  const place = { prevIndex: LogIndex(7), prevTerm: Term(5), commit: LogIndex(7) };
  const message = { type: 'append', from: leader, to: self, term: Term(5), ...place, entries: [entry] } as const;
  const core = { holds: () => false, lastIndex: LogIndex(7) };
  const members = [member(self, 11), member(leader, 22), member(newcomer, 0)];
  return whyUnproven({ from: leader, message }, core, { isFounding: () => false, isGenuine: () => false, members });
}

test('a sealed leader may record a new incarnation, but make no other member change', () => {
  const update = [{ kind: 'update', node: newcomer }] as const;
  expect(whyChange(update, [member(newcomer, 33)])).toBeUndefined();
  const refused = /^its entry 8 is of type membership, and node 2 leads without having proven the cluster keys/;
  expect(whyChange(update, [member(newcomer, 33, 'another key')])).toMatch(refused);
  expect(whyChange([{ kind: 'update', node: self }], [member(self, 99)])).toMatch(refused);
  expect(whyChange([{ kind: 'remove', node: newcomer }], [member(newcomer, 33)])).toMatch(refused);
});
