import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import type { PeerMessage } from '../peers/peers.ts';
import type { Membership, MemberList } from '../raft/types.ts';
import { mergePeerAddresses } from './bootstrap.ts';
import { MemberListAnnouncer, shouldAcceptMemberList } from './member-list-announcer.ts';
import { buildMember } from './test-members.fixture.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);
const n4 = NodeId(4);

function memberList(index: number, changes: Partial<MemberList> = {}): MemberList {
  return {
    index: LogIndex(index),
    epoch: 1,
    members: [buildMember(1), buildMember(2), buildMember(3)],
    removed: [],
    ...changes,
  };
}

const membership: Membership = {
  voters: [n1, n2],
  votersOutgoing: [],
  learners: [n3],
  learnersNext: [],
  autoLeave: false,
  memberList: memberList(5),
};

/** Returns the messages that node 1 sends after a peer reports the commit index that it has on disk. */
function collectResponses(from: NodeId, floor: number, known: Membership = membership): readonly PeerMessage[] {
  const sent: PeerMessage[] = [];
  const send = (to: NodeId, message: PeerMessage): void => {
    expect(to).toBe(from);
    sent.push(message);
  };
  new MemberListAnnouncer({ id: n1, membership: () => known, send }).handleReport(from, { floor });
  return sent;
}

describe('the member list', () => {
  test('is sent only to members that lack the last membership change', () => {
    const expected = [{ kind: 'member-list', from: n1, memberList: memberList(5) }];
    expect([collectResponses(n2, 4), collectResponses(n3, 0)]).toEqual([expected, expected]);
    expect([collectResponses(n2, 5), collectResponses(n3, 9), collectResponses(n4, 4)]).toEqual([[], [], []]);
  });

  test('is not sent by a node that has none', () => {
    const { memberList: _, ...withoutMemberList } = membership;
    expect(collectResponses(n2, 0, withoutMemberList)).toEqual([]);
  });

  test('is accepted over a lower index, an earlier epoch or no member list', () => {
    const isAcceptedOver = (known: MemberList | undefined): boolean =>
      shouldAcceptMemberList(memberList(5), { id: n2, known });
    expect([memberList(4), memberList(9, { epoch: 0 }), undefined].map(isAcceptedOver)).toEqual([true, true, true]);
    expect([memberList(5), memberList(6), memberList(1, { epoch: 2 })].map(isAcceptedOver)).toEqual([
      false,
      false,
      false,
    ]);
  });

  test('is ignored by a node that it does not list', () => {
    expect(shouldAcceptMemberList(memberList(5), { id: n4, known: undefined })).toBe(false);
  });
});

describe('merging an announced member list', () => {
  const known = [n2, n3].map((node) => ({ node, address: `old${node}:1`, pin: `old${node}` }));
  const mergePeers = (changes: Partial<MemberList>, removed: MemberList['removed'] = []): string[] =>
    mergePeerAddresses(known, { id: n1, memberList: memberList(5, changes), removed }).map(
      ({ node, address }) => `${node} ${address}`,
    );

  test('adds new peers and prefers the newer addresses', () => {
    expect(mergePeers({ members: [buildMember(1), buildMember(3), buildMember(4)] })).toEqual([
      '2 old2:1',
      '3 n3:1',
      '4 n4:1',
    ]);
  });

  test('skips removed nodes and nodes without an address', () => {
    expect(mergePeers({ members: [buildMember(1), buildMember(4, { peerAddress: '' })] })).toEqual([
      '2 old2:1',
      '3 old3:1',
    ]);
    expect(mergePeers({ members: [buildMember(1), buildMember(4)] }, [{ node: n4, pin: 'pin4' }])).toEqual([
      '2 old2:1',
      '3 old3:1',
    ]);
  });
});
