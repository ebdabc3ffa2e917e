import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { EpochProof, PeerEvents, PeerMessage } from '../peers/peers.ts';
import { TestStateMachine } from '../test-nodes.fixture.ts';
import { issueEpochProof } from './epoch-fencing.ts';
import { getTestIncarnation, startTestCluster } from './test-members.fixture.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);
const prove = (epoch: number): EpochProof =>
  issueEpochProof(new TestStateMachine(n2).memberSealer() ?? expect.unreachable(), epoch);

/** Restarts node 1 in `epoch`, with a transport through which the test presents proofs. */
function startNode({
  epoch = 0,
  isSealed = false,
  isJoining = false,
  isCorrupt = false,
  epochProof = undefined as EpochProof | undefined,
} = {}) {
  const nodes = startTestCluster(3);
  const { memberList = expect.unreachable(), ...rest } = nodes.get(1).node.status().membership;
  const { image, machine } = nodes.crash(1);
  const membership = { ...rest, memberList: { ...memberList, epoch } };
  machine.isSealed = isSealed;
  machine.isStateCorrupt = isCorrupt;
  let events: PeerEvents | undefined;
  const { node } = nodes.start(n1, [n1, n2, n3], {
    ...(isJoining ? { isJoining } : { machine, image: { ...image, membership } }),
    incarnation: getTestIncarnation(1),
    epochProof,
    pullSnapshot: (_from, _id, _offset, { onChunk, onEnd }) => ({
      cancel: nodes.time.after(1, () => onChunk(Buffer.from('[]'), 0, 2, () => onEnd(undefined))),
    }),
    peers: (given) => {
      events = given;
      return { send: () => undefined, setPeers: () => undefined, close: async () => undefined };
    },
  });
  nodes.time.pass(100);
  return {
    node,
    getProof: () => events?.getEpochProof?.(),
    present: (proof: EpochProof, at = n2) => {
      events?.onEpochProof?.(at, proof);
      nodes.time.pass(0);
    },
    /** Offers a snapshot as node 2, which leads without the cluster's keys. Returns whether it was installed. */
    offerSnapshot: (offeredEpoch: number) => {
      const header = { from: n2, to: n1, term: Term(9) };
      const offered = { ...rest, memberList: { ...memberList, epoch: offeredEpoch } };
      const meta = { id: 'offered', index: LogIndex(99), term: header.term, membership: offered };
      const position = { prevIndex: meta.index, prevTerm: meta.term, commit: meta.index };
      const offer: PeerMessage = isCorrupt
        ? { kind: 'state-offer', from: n2, meta }
        : { kind: 'raft', message: { type: 'snapshot', ...header, meta } };
      events?.onMessages(n2, [
        { kind: 'raft', message: { type: 'append', ...header, ...position, entries: [] } },
        offer,
      ]);
      nodes.time.pass(100);
      return machine.installed === meta;
    },
    unseal: () => {
      machine.isSealed = false;
      node.resumeApply();
      nodes.time.pass(0);
    },
  };
}

test.each([
  ['a made-up proof', { epoch: 3, mac: '00'.repeat(32) }],
  ['a truncated proof', { epoch: 3, mac: prove(3).mac.slice(0, 2) }],
  ['a proof with a raised epoch', { ...prove(2), epoch: 3 }],
  ['a replayed proof of its own epoch', prove(2)],
  ['a replayed proof of an earlier epoch', prove(1)],
])('a member ignores %s', (_name, proof) => {
  const { node, present, getProof } = startNode({ epoch: 2 });
  present(proof);
  expect([node.membershipStatus(), getProof()]).toEqual(['member', prove(2)]);
});

test('a joining node ignores the proof of the epoch that it joins', () => {
  const { node, present } = startNode({ isJoining: true });
  present(prove(1));
  expect(node.membershipStatus()).toBe('joining');
});

test.each([1, 3])('the proof of epoch %i fences a member, which presents it to its own peers', (epoch) => {
  const { node, present, getProof } = startNode();
  expect(getProof()).toBeUndefined();
  present(prove(epoch));
  expect([node.membershipStatus(), node.epoch(), getProof()]).toEqual(['excluded', 0, prove(epoch)]);
});

test('a sealed member verifies a proof at unseal, despite a forgery from another address', () => {
  const { node, present, unseal } = startNode({ isSealed: true });
  present(prove(1));
  present({ epoch: 9, mac: '00' }, n3);
  expect(node.membershipStatus()).toBe('member');
  unseal();
  expect(node.membershipStatus()).toBe('excluded');
});

test('a recovered disk reports its epoch to peers and clients only after it is unsealed', () => {
  const { node, getProof, unseal } = startNode({ epoch: 2, isSealed: true, epochProof: prove(1) });
  expect([node.epoch(), getProof()]).toEqual([1, prove(1)]);
  unseal();
  expect([node.epoch(), getProof()]).toEqual([2, prove(2)]);
});

test('a member keeps the proof that it issued before a restore replaced the keys', () => {
  const epochProof = { epoch: 1, mac: 'abcd' };
  expect(startNode({ epoch: 1, epochProof }).getProof()).toEqual(epochProof);
});

test.each([false, true])('a forged snapshot obtains no proof from a sealed member (corrupt: %s)', (isCorrupt) => {
  const { node, offerSnapshot, unseal, getProof } = startNode({ epoch: 1, isSealed: true, isCorrupt });
  const installed = [2, 0, 1].filter(offerSnapshot);
  unseal();
  expect([getProof(), node.epoch(), installed]).toEqual([prove(1), 1, [1]]);
});

test.each([false, true])('a node withholds the proof that an abandoned promotion left (joining: %s)', (isJoining) => {
  expect(startNode({ isJoining, epochProof: prove(1) }).getProof()).toBeUndefined();
});
