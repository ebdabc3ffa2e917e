import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { raftTermIncreaseMax, raftTermMax } from '../limits.ts';
import { createBatch, createHardState } from '../log/log-samples.fixture.ts';
import type { Entry, Message } from '../raft/types.ts';
import { TestNodes } from '../test-nodes.fixture.ts';
import { computeHighestAcceptedRaftTerm, findProtocolViolation } from './validate-raft-message.ts';

const member = NodeId(3);
const leader = NodeId(2);
const self = NodeId(1);
const index = LogIndex(0);
const highest = Number.MAX_SAFE_INTEGER;

const heartbeat = (from: NodeId, term: number): Message => ({
  type: 'heartbeat',
  from,
  to: self,
  term: Term(term),
  commit: index,
  readPosition: 0,
});

const append = (prevTerm: number, terms: readonly number[]): Message => ({
  type: 'append',
  from: leader,
  to: self,
  term: Term(5),
  prevIndex: index,
  prevTerm: Term(prevTerm),
  commit: index,
  entries: terms.map((term, at): Entry => {
    return { index: LogIndex(at + 1), term: Term(term), type: 'noop', data: new Uint8Array(0) };
  }),
});

const core = { term: Term(5), leader };
const validate = (from: NodeId, message: Message): string | undefined =>
  findProtocolViolation({ from, to: self, message }, core, computeHighestAcceptedRaftTerm(5));

test.each<readonly [string, NodeId, Message]>([
  ['an implausibly high term', leader, heartbeat(leader, 5 + raftTermIncreaseMax + 1)],
  ['a second leader in the same term', member, heartbeat(member, 5)],
  ['a mismatched sender', member, heartbeat(leader, 5)],
  ['a mismatched recipient', leader, { ...heartbeat(leader, 5), to: member }],
  ['entries of later terms than the leader’s', leader, append(4, [5, highest])],
  ['entries with decreasing terms', leader, append(4, [5, 4])],
  ['entries with a term below prevTerm', leader, append(5, [4])],
])('rejects %s', (_, from, message) => {
  expect(validate(from, message)).toMatch(/^its |^it is |^node 2 leads/);
});

test.each<readonly [string, NodeId, Message]>([
  ['the maximum term increase', leader, heartbeat(leader, 5 + raftTermIncreaseMax)],
  ['a new leader in the next term', member, heartbeat(member, 6)],
  ['entries of the current and earlier terms', leader, append(4, [4, 5, 5])],
])('accepts %s', (_, from, message) => {
  expect(validate(from, message)).toBeUndefined();
});

test('a new node accepts any term up to raftTermMax', () => {
  expect([
    computeHighestAcceptedRaftTerm(0),
    computeHighestAcceptedRaftTerm(1),
    computeHighestAcceptedRaftTerm(raftTermMax),
  ]).toEqual([raftTermMax, 1 + raftTermIncreaseMax, raftTermMax]);
});

describe('with a stolen TLS key', () => {
  const forgedMessages: readonly (readonly [string, (from: NodeId, term: number) => Message])[] = [
    ['a heartbeat with the highest term', (from) => ({ ...heartbeat(from, highest), to: self })],
    ['a vote request with the highest term', (from) => ({ ...vote, from, term: Term(highest) })],
    ['a vote rejection with the highest term', (from) => ({ ...refusal, from, term: Term(highest) })],
    [
      'an entry with the highest term',
      (from, term) => {
        const entry: Entry = { index: LogIndex(2), term: Term(highest), type: 'noop', data: new Uint8Array(0) };
        const after = { prevIndex: LogIndex(1), prevTerm: Term(term), entries: [entry] };
        return { type: 'append', from, to: self, term: Term(term + 1), commit: index, ...after };
      },
    ],
  ];
  const vote = { type: 'vote', to: self, lastIndex: index, lastTerm: Term(1), transfer: true } as const;
  const refusal = { type: 'vote-reply', to: self, rejected: true } as const;

  test.each(forgedMessages)('%s does not disrupt the cluster', (_, forge) => {
    const nodes = new TestNodes(3);
    nodes.get(1).node.campaign();
    nodes.until(() => nodes.get(2).machine.applied.length > 0);
    const { term } = nodes.get(1).node.status().raft;
    nodes.crash(member);
    const events = { onMessages: () => undefined, onDisconnected: () => undefined };
    const { peers } = nodes.network.join(member, events, { read: (_id, _offset, _max, done) => done(undefined) });
    peers.setPeers([{ node: self, address: '1:1' }]);
    peers.send(self, [{ kind: 'raft', message: forge(member, term) }]);
    nodes.time.pass(500);
    // Check that the cluster can still elect a leader after receiving the forged message.
    nodes.get(2).node.campaign();
    nodes.time.pass(3_000);
    let isAppended = false;
    nodes.leader().node.propose(Buffer.from('on'), ({ kind }) => {
      isAppended = kind === 'appended';
    });
    nodes.until(() => isAppended);
    expect(nodes.nodes.slice(0, 2).flatMap(({ errors }) => errors)).toEqual([]);
    expect(nodes.get(1).node.status().forgeries).toBe(1);
    expect(nodes.get(1).events).toContain('protocol-violation');
  });
});

test('startup fails with recovery instructions if the stored term exceeds raftTermMax', () => {
  const nodes = new TestNodes(3);
  const { log, machine } = nodes.get(1);
  log.write([createBatch({ hardState: createHardState(highest, 0, 0) })], () => undefined);
  nodes.time.pass(10);
  const { image } = nodes.crash(1);
  expect(() => nodes.start(self, [self], { image, machine })).toThrow(
    expect.objectContaining({ code: 'corrupt', message: expect.stringContaining('lockstep cluster recover') }),
  );
});
