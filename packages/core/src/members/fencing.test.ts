import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { PeerEvents, PeerTransport, RejectionByPeer } from '../peers/peers.ts';
import { TestStateMachine, type TestNodes } from '../test-nodes.fixture.ts';
import { encodeConnectionRefusalAsMacInput } from './fencing.ts';
import { startTestCluster, getTestIncarnation, writeAndWait } from './test-members.fixture.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);
const voters = [n1, n2].map((node) => ({ node, address: `${node}:1` }));
const removed = voters.map(({ node }) => ({ node, pin: '' }));

/** Replaces node 3 with an attacker that has its TLS key. */
function impersonate(nodes: TestNodes, events: Partial<PeerEvents> = {}): PeerTransport {
  nodes.crash(3);
  const silent = { onMessages: () => undefined, onDisconnected: () => undefined };
  return nodes.network.join(n3, { ...silent, ...events }, { read: () => undefined }, getTestIncarnation(3)).peers;
}

const sign = (by: NodeId, to: NodeId, refusal: RejectionByPeer): Uint8Array | undefined =>
  new TestStateMachine(by).memberSealer()?.mac(encodeConnectionRefusalAsMacInput(by, to, refusal));

const claims: { readonly [membershipStatus: string]: (peers: PeerTransport) => void } = {
  removed: (peers) => peers.setPeers([], { epoch: 0, index: 99, removed }),
  excluded: (peers) => peers.setPeers([], { epoch: 1, index: 99, removed }),
  'disk-mismatch': (peers) => peers.setPeers(voters.map((voter) => ({ ...voter, incarnation: 7 }))),
};

const invalidProofs: { readonly [name: string]: NonNullable<PeerEvents['proveRefusal']> } = {
  'no proof': () => undefined,
  'a made-up proof': () => Buffer.alloc(32),
  'a proof for another node': (_to, refusal) => sign(n3, NodeId(9), refusal),
  'a proof from another node': (to, refusal) => sign(NodeId(9), to, refusal),
  'a proof for another epoch or disk': (to, refusal) =>
    sign(n3, to, refusal.kind === 'removed' ? { ...refusal, epoch: 5 } : { ...refusal, incarnation: 5 }),
};

for (const [membershipStatus, claim] of Object.entries(claims)) {
  test.each(Object.entries(invalidProofs))(`ignores the claim "${membershipStatus}" with %s`, (_name, proveRefusal) => {
    const nodes = startTestCluster(3);
    claim(impersonate(nodes, { proveRefusal }));
    nodes.time.pass(3_000);
    expect(nodes.running.map(({ node }) => node.membershipStatus())).toEqual(['member', 'member']);
    writeAndWait(nodes, nodes.leader(), 'undisturbed');
  });

  test(`accepts the claim "${membershipStatus}" with a valid proof`, () => {
    const nodes = startTestCluster(3);
    claim(impersonate(nodes, { proveRefusal: (to, refusal) => sign(n3, to, refusal) }));
    nodes.time.pass(3_000);
    expect(nodes.running.map(({ node }) => node.membershipStatus())).toEqual([membershipStatus, membershipStatus]);
  });
}

test.each([false, true])('a forged member list does not turn one voter against another (sealed: %s)', (isSealed) => {
  const nodes = startTestCluster(3);
  const { machine, node } = nodes.get(1);
  const memberList = node.status().membership.memberList ?? expect.unreachable();
  const members = memberList.members.map((member) => ({ ...member, incarnation: 7 }));
  machine.isSealed = isSealed;
  const attacker = impersonate(nodes);
  attacker.setPeers(voters);
  attacker.send(n1, [{ kind: 'member-list', from: n3, memberList: { ...memberList, epoch: 1, members } }]);
  nodes.time.pass(3_000);
  machine.isSealed = false;
  node.resumeApply();
  nodes.time.pass(5_000);
  expect(nodes.get(2).node.membershipStatus()).toBe('member');
  writeAndWait(nodes, nodes.leader(), 'undisturbed');
});

test('a wiped node, which can never be unsealed, reports its refusal without verifying it', () => {
  const nodes = startTestCluster(3);
  nodes.crash(3);
  const machine = new TestStateMachine(n3);
  machine.isSealed = true;
  const { node } = nodes.start(n3, [n1, n2, n3], { incarnation: 999, machine });
  nodes.time.pass(3_000);
  expect(node.membershipStatus()).toBe('disk-mismatch');
});
