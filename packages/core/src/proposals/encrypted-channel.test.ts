import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { PeerMessage } from '../peers/peers.ts';
import { TestStateMachine } from '../test-nodes.fixture.ts';
import { ForgedMessageCounter } from '../driver/forgery-counter.ts';
import { EncryptedPeerChannel } from './encrypted-channel.ts';

const requester = NodeId(1);
const leader = NodeId(2);
const other = NodeId(3);
const request: PeerMessage = { kind: 'propose', from: requester, id: 5, transactions: [Uint8Array.of(97)] };
const refusal: PeerMessage = { kind: 'proposed', id: 5, outcome: { kind: 'refused', reason: 'sealed' } };

interface Endpoint {
  readonly messages: EncryptedPeerChannel;
  readonly machine: TestStateMachine;
  readonly sent: PeerMessage[];
  readonly received: PeerMessage[];
  readonly transferTargets: NodeId[];
  readonly logged: string[];
}

/** Creates an endpoint that knows the given process ids. */
function createEndpoint(id: NodeId, runs: ReadonlyMap<NodeId, number>): Endpoint {
  const machine = new TestStateMachine(id);
  const sent: PeerMessage[] = [];
  const received: PeerMessage[] = [];
  const transferTargets: NodeId[] = [];
  const logged: string[] = [];
  const clock = { nowMs: () => 0, wallMs: () => 0, setTimer: () => () => undefined };
  const messages = new EncryptedPeerChannel({
    id,
    machine,
    forgeries: new ForgedMessageCounter({ clock, log: (event) => logged.push(event) }),
    reports: () => ({ getRunId: (node) => runs.get(node), isTrusted: () => true }),
    send: (_to, messages) => sent.push(...messages),
    deliverLocally: (_from, message) => received.push(message),
    onRequestWhileSealed: (peer) => transferTargets.push(peer),
  });
  return { messages, machine, sent, received, transferTargets, logged };
}

const runs = new Map([
  [requester, 11],
  [leader, 22],
  [other, 33],
]);

/** Returns the encrypted request as sent to the leader. */
function sealRequest(): PeerMessage {
  const from = createEndpoint(requester, runs);
  from.messages.send(leader, [request]);
  const [message] = from.sent;
  if (message?.kind !== 'sealed') throw new Error('the request was not encrypted');
  return message;
}

test('decrypts a request once and silently drops replays', () => {
  const { messages, sent } = createEndpoint(leader, runs);
  const message = sealRequest();
  expect(messages.receive(requester, message)).toEqual(request);
  expect(messages.receive(requester, message)).toBeUndefined();
  expect(sent).toEqual([]);
});

test.each<readonly [string, NodeId, NodeId, ReadonlyMap<NodeId, number>]>([
  ['to another leader', other, requester, runs],
  ['after the leader restarts', leader, requester, new Map([...runs, [leader, 23]])],
  ['after the sender restarts', leader, requester, new Map([...runs, [requester, 12]])],
  ['with a spoofed sender', leader, other, runs],
  ['before the sender’s first status report', leader, requester, new Map([[leader, 22]])],
])('rejects a request delivered %s', (_, at, from, known) => {
  const { messages, sent, logged } = createEndpoint(at, known);
  expect(messages.receive(from, sealRequest())).toBeUndefined();
  expect(sent).toEqual([refusal]);
  // Repeated attempts are logged only once.
  messages.receive(from, sealRequest());
  expect(logged).toEqual(['unproven-request']);
});

test('a sealed leader refuses the request and transfers leadership to the sender', () => {
  const { messages, machine, sent, transferTargets } = createEndpoint(leader, runs);
  machine.isSealed = true;
  expect(messages.receive(requester, sealRequest())).toBeUndefined();
  expect({ sent, transferTargets }).toEqual({ sent: [refusal], transferTargets: [requester] });
  machine.isSealed = false;
  expect(messages.receive(requester, sealRequest())).toEqual(request);
});

test('refuses a request locally if the node is sealed or lacks the leader’s run id', () => {
  const isSealed = createEndpoint(requester, runs);
  isSealed.machine.isSealed = true;
  const isNew = createEndpoint(requester, new Map([[requester, 11]]));
  for (const { messages, sent, received } of [isSealed, isNew]) {
    messages.send(leader, [request]);
    expect({ sent, heard: received }).toEqual({ sent: [], heard: [refusal] });
  }
});

const responses: readonly PeerMessage[] = [
  { kind: 'proposed', id: 5, outcome: { kind: 'appended', index: 7, term: 2, firstOrdinal: 0 } },
  { kind: 'read-index-reply', id: 6, outcome: { kind: 'confirmed', index: 7, timeMs: 1 } },
];

test.each(responses)('ignores an unencrypted $kind unless it is a refusal', (response) => {
  const attacker = createEndpoint(leader, runs);
  attacker.machine.isSealed = true;
  attacker.messages.send(requester, [response, refusal]);
  const { messages, machine, sent } = createEndpoint(requester, runs);
  expect(attacker.sent.map((message) => messages.receive(leader, message))).toEqual([undefined, refusal]);
  expect(sent).toEqual([]);
  // A sealed node accepts unauthenticated responses. It cannot verify them, and the only request that it can send
  // initializes the cluster.
  machine.isSealed = true;
  expect(messages.receive(leader, response)).toEqual(response);
});

test.each(responses)('round-trips an encrypted $kind', (response) => {
  const from = createEndpoint(leader, runs);
  from.messages.send(requester, [response]);
  expect(from.sent).toMatchObject([{ kind: 'sealed', about: response.kind }]);
  expect(from.sent.map((message) => createEndpoint(requester, runs).messages.receive(leader, message))).toEqual([
    response,
  ]);
});

test.each([
  ['accepts a key proof that arrived while it was sealed', leader, false, true],
  ['rejects the earlier proof of another node', other, false, false],
  ['rejects the proof of an earlier connection', leader, true, false],
])('a node that has just unsealed %s', (_name, prover, isReconnected, expected) => {
  const { messages, machine } = createEndpoint(requester, runs);
  machine.isSealed = true;
  for (const proof of createEndpoint(prover, runs).messages.greeting(requester)) messages.receive(leader, proof);
  expect(messages.hasProvenKeys(leader)).toBe(false);
  if (isReconnected) messages.disconnected(leader);
  machine.isSealed = false;
  expect(messages.hasProvenKeys(leader)).toBe(expected);
});
