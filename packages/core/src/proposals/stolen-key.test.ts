import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { statusReportIntervalMs } from '../limits.ts';
import { buildAddLearnerStep, runMembershipChange } from '../members/test-members.fixture.ts';
import type { LeaderRequest } from '../peers/leader-messages.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { encodeMembershipChange } from '../raft/membership-codec.ts';
import type { Entry } from '../raft/types.ts';
import { type TestNode, TestNodes } from '../test-nodes.fixture.ts';

// An attacker with a member's disk can impersonate it with its TLS key, but does not have the cluster keys.

const attacker = NodeId(3);
const member = NodeId(2);

/** Stops node 3 and connects an attacker with its identity. */
function impersonateMember({ afterMs = 0, isLearner = false } = {}): {
  readonly nodes: TestNodes;
  readonly leader: TestNode;
  readonly received: PeerMessage[];
  readonly send: (messages: PeerMessage | readonly PeerMessage[]) => void;
} {
  const nodes = new TestNodes(3);
  nodes.get(1).node.campaign();
  nodes.until(() => nodes.get(1).machine.applied.length > 0);
  if (isLearner) runMembershipChange(nodes, nodes.get(1), { steps: [buildAddLearnerStep(attacker)] });
  nodes.time.pass(afterMs);
  nodes.crash(attacker);
  const received: PeerMessage[] = [];
  const events = {
    onMessages: (_from: NodeId, messages: readonly PeerMessage[]) => void received.push(...messages),
    onDisconnected: () => undefined,
  };
  const { peers } = nodes.network.join(attacker, events, { read: (_id, _offset, _max, done) => done(undefined) });
  peers.setPeers([1, 2].map((id) => ({ node: NodeId(id), address: `${id}:1` })));
  return { nodes, leader: nodes.get(1), received, send: (messages) => peers.send(NodeId(1), [messages].flat()) };
}

const change = { transition: 'auto', steps: [{ kind: 'remove', node: member }], context: new Uint8Array(0) } as const;
const requests: readonly (readonly [string, LeaderRequest])[] = [
  ['removes a member', { kind: 'change', change, ifMembershipIndex: 0, votersMin: 1 }],
  ['appends a control entry', { kind: 'control', data: Buffer.from('restore') }],
  ['transfers leadership', { kind: 'transfer-leader', to: attacker }],
];

test('a stolen TLS key cannot append a transaction', () => {
  const { nodes, leader, received, send } = impersonateMember();
  const { lastIndex } = leader.node.status().raft;
  send({ kind: 'propose', from: attacker, id: 7, transactions: [Buffer.from('all may read')] });
  nodes.time.pass(500);
  expect(leader.machine.texts).toEqual([]);
  expect(leader.node.status().raft.lastIndex).toBe(lastIndex);
  const refusal = { kind: 'proposed', id: 7, outcome: { kind: 'refused', reason: 'sealed' } };
  expect(received).toContainEqual(refusal);
});

test.each(requests)('a stolen TLS key cannot authorize a request that %s', (_, request) => {
  const { nodes, leader, received, send } = impersonateMember();
  const { lastIndex } = leader.node.status().raft;
  send({ kind: 'leader-request', from: attacker, id: 8, ask: request });
  nodes.time.pass(500);
  const { role, lastIndex: last } = leader.node.status().raft;
  expect({ role, last }).toEqual({ role: 'leader', last: lastIndex });
  expect(leader.node.status().membership.voters).toEqual([1, 2, 3]);
  expect(received).toContainEqual(expect.objectContaining({ kind: 'leader-response', id: 8 }));
});

test("a leader's stolen TLS key cannot make a follower confirm the leader's earlier term", () => {
  const nodes = new TestNodes(3);
  const from = NodeId(1);
  const to = member;
  nodes.get(from).node.campaign();
  nodes.time.pass(210);
  nodes.partitioned.add(from);
  const heartbeat = { type: 'heartbeat', from, to, term: Term(9), commit: LogIndex(0), readPosition: 0 } as const;
  nodes.network.forge(from, to, { kind: 'raft', message: heartbeat });
  nodes.time.pass(5);
  nodes.network.disconnect(from, to);
  nodes.partitioned.delete(from);
  const outcomes: unknown[] = [];
  nodes.get(to).node.readIndex((outcome) => outcomes.push(outcome));
  nodes.time.pass(10);
  expect(nodes.get(from).node.status().raft).toMatchObject({ role: 'leader', term: 1 });
  expect(outcomes).toEqual([]);
  nodes.until(() => outcomes.length > 0);
  expect(outcomes).toMatchObject([{ kind: 'confirmed' }]);
  expect(nodes.leader().node.status().raft.term).toBeGreaterThan(9);
});

test('a cluster without keys accepts only the bootstrap entry', () => {
  const { nodes, leader, send } = impersonateMember();
  leader.machine.canBootstrap = true;
  const control = (id: number, text: string): PeerMessage => ({
    kind: 'leader-request',
    from: attacker,
    id,
    ask: { kind: 'control', data: Buffer.from(text) },
  });
  send(control(1, 'restore'));
  send(control(2, 'bootstrap'));
  nodes.time.pass(500);
  expect(leader.machine.controls.map(({ index, data }) => [index, Buffer.from(data).toString()])).toEqual([
    [LogIndex(2), 'bootstrap'],
  ]);
});

const rollbackClaims: readonly (readonly [string, PeerMessage])[] = [
  ['rollback claim', { kind: 'rolled-back', from: attacker, term: 5, floor: 1_000 }],
  [
    'heartbeat commit index',
    {
      kind: 'raft',
      message: {
        type: 'heartbeat',
        from: attacker,
        to: NodeId(1),
        term: Term(9),
        commit: LogIndex(1_000),
        readPosition: 0,
      },
    },
  ],
];

test.each(rollbackClaims)('ignores a forged %s if the real member confirmed the disk', (_, claim) => {
  const { nodes, leader, send } = impersonateMember({ afterMs: 3 * statusReportIntervalMs });
  send(claim);
  nodes.time.pass(5 * statusReportIntervalMs);
  expect(leader.node.quarantine()).toBeUndefined();
  expect(leader.events).toContainEqual(expect.stringContaining('protocol-violation'));
  let isAppended = false;
  nodes.until(() => {
    nodes.leader().node.propose(Buffer.from('on'), ({ kind }) => {
      isAppended ||= kind === 'appended';
    });
    return isAppended;
  });
});

test.each(rollbackClaims)('a quarantine caused by a forged %s ends at restart', (_, claim) => {
  const { nodes, leader, send } = impersonateMember();
  send(claim);
  nodes.until(() => leader.node.quarantine() !== undefined);
  expect(leader.events.filter((event) => event.startsWith('must be kept'))).toEqual([]);
  // Disconnect the attacker, then restart the quarantined node.
  nodes.network.leave(attacker);
  nodes.start(leader.id, [1, 2, 3].map(NodeId), nodes.crash(leader.id));
  nodes.until(() => nodes.leader().node.quarantine() === undefined);
  let isAppended = false;
  nodes.until(() => {
    nodes.leader().node.propose(Buffer.from('on'), ({ kind }) => {
      isAppended ||= kind === 'appended';
    });
    return isAppended;
  });
});

const forged: readonly (readonly [string, Entry['type'], Uint8Array])[] = [
  ['an undecryptable transaction', 'transactions', Buffer.from('nothing')],
  ['a control entry', 'control', Buffer.from('restore')],
  ['a member removal', 'membership', encodeMembershipChange(change)],
];

test.each(forged)('an unsealed node rejects %s from a leader with a stolen TLS key', (_, type, data) => {
  const { nodes, leader, received, send } = impersonateMember();
  const { lastIndex, lastTerm } = leader.node.status().raft;
  const head = { from: attacker, to: leader.id, term: Term(9) };
  send({ kind: 'raft', message: { ...head, type: 'vote', lastIndex, lastTerm: Term(9), transfer: true } });
  nodes.until(() => received.some((message) => message.kind === 'raft' && message.message.type === 'vote-reply'));
  const entry: Entry = { index: LogIndex(lastIndex + 1), term: Term(9), type, data };
  const append = { type: 'append', prevIndex: lastIndex, prevTerm: lastTerm, commit: entry.index } as const;
  send({ kind: 'raft', message: { ...head, ...append, entries: [entry] } });
  nodes.time.pass(100);
  expect(leader.node.status()).toMatchObject({ forgeries: 1, raft: { role: 'follower', lastIndex } });
  // The node accepts the attacker's no-op entry. No-ops are harmless, and legitimate sealed leaders send them too.
  send({
    kind: 'raft',
    message: { ...head, ...append, entries: [{ ...entry, type: 'noop', data: new Uint8Array(0) }] },
  });
  nodes.time.pass(100);
  expect(leader.node.status().raft.lastIndex).toBe(entry.index);
});

test.each([
  { type: 'vote', lastIndex: LogIndex(1_000), lastTerm: Term(8), transfer: true },
  { type: 'heartbeat', commit: LogIndex(0), readPosition: 0 },
] as const)('a learner without the cluster keys cannot take over with a $type', (body) => {
  const { nodes, leader, send } = impersonateMember({ afterMs: 3 * statusReportIntervalMs, isLearner: true });
  const { term } = leader.node.status().raft;
  send({ kind: 'raft', message: { ...body, from: attacker, to: NodeId(1), term: Term(9) } });
  nodes.time.pass(100);
  expect(leader.node.status().raft).toMatchObject({ role: 'leader', term });
  expect(leader.events).toContainEqual(expect.stringContaining('protocol-violation'));
});

test('a learner without the cluster keys cannot fill the inbox or the queue of reads', () => {
  const { nodes, received, send } = impersonateMember({ afterMs: 3 * statusReportIntervalMs, isLearner: true });
  send(Array.from({ length: 1_000 }, (_, id) => ({ kind: 'read-index', from: attacker, id, term: Term(0) })));
  nodes.time.pass(1_000);
  const outcomes = received.flatMap((message) => (message.kind === 'read-index-reply' ? message.outcome.kind : []));
  expect(new Set(outcomes)).toEqual(new Set(['refused']));
  expect(outcomes.length).toBeLessThan(1_000);
});
