import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { EpochProof, PeerEvents } from '../peers/peers.ts';
import { TestStateMachine } from '../test-nodes.fixture.ts';
import { issueEpochProof } from './epoch-fencing.ts';
import { getTestIncarnation, startTestCluster } from './test-members.fixture.ts';

const [n1, n2, n3] = [NodeId(1), NodeId(2), NodeId(3)];
const prove = (epoch: number): EpochProof =>
  issueEpochProof(new TestStateMachine(n2).memberSealer() ?? expect.unreachable(), epoch);

/** Restarts node 1 in `epoch`, with a transport through which the test presents proofs. */
function startNode({
  epoch = 0,
  isSealed = false,
  isJoining = false,
  epochProof = undefined as EpochProof | undefined,
} = {}) {
  const nodes = startTestCluster(3);
  const { memberList = expect.unreachable(), ...rest } = nodes.get(1).node.status().membership;
  const { image, machine } = nodes.crash(1);
  const membership = { ...rest, memberList: { ...memberList, epoch } };
  machine.isSealed = isSealed;
  let events: PeerEvents | undefined;
  const { node } = nodes.start(n1, [n1, n2, n3], {
    ...(isJoining ? { isJoining } : { machine, image: { ...image, membership } }),
    incarnation: getTestIncarnation(1),
    epochProof,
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
