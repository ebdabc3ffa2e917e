import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { encodeMembershipChange } from '../raft/membership-codec.ts';
import { encodeMembers } from '../raft/member-list-codec.ts';
import type { Member, MembershipStep } from '../raft/types.ts';
import { checkUnauthenticatedLeaderMessage } from './unproven-leader.ts';

const leader = NodeId(2);
const self = NodeId(1);
const joiningNode = NodeId(3);
const member = (node: NodeId, incarnation: number, pin = 'pin'): Member => ({
  node,
  name: `node-${node}`,
  peerAddress: `${node}:1`,
  apiAddress: '',
  grpcAddress: '',
  pin,
  incarnation,
});

function validateChange(steps: readonly MembershipStep[], updated: readonly Member[]): string | undefined {
  const data = encodeMembershipChange({ transition: 'auto', steps, context: encodeMembers(updated) });
  const entry = { index: LogIndex(8), term: Term(5), type: 'membership', data } as const;
  const position = { prevIndex: LogIndex(7), prevTerm: Term(5), commit: LogIndex(7) };
  const message = { type: 'append', from: leader, to: self, term: Term(5), ...position, entries: [entry] } as const;
  const core = { hasEntry: () => false, lastIndex: LogIndex(7) };
  const members = [member(self, 11), member(leader, 22), member(joiningNode, 0)];
  return checkUnauthenticatedLeaderMessage({ from: leader, message }, core, {
    isBootstrapEntry: () => false,
    isAuthentic: () => false,
    members,
  });
}

test('a sealed leader may record a new incarnation, but make no other member change', () => {
  const update = [{ kind: 'update', node: joiningNode }] as const;
  expect(validateChange(update, [member(joiningNode, 33)])).toBeUndefined();
  const refused = /^its entry 8 is of type membership, and node 2 leads without having proven the cluster keys/;
  expect(validateChange(update, [member(joiningNode, 33, 'another key')])).toMatch(refused);
  expect(validateChange([{ kind: 'update', node: self }], [member(self, 99)])).toMatch(refused);
  expect(validateChange([{ kind: 'remove', node: joiningNode }], [member(joiningNode, 33)])).toMatch(refused);
});
