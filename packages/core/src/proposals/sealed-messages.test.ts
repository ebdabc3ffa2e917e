import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { PeerMessage } from '../peers/peers.ts';
import { TestMachine } from '../test-nodes.fixture.ts';
import { Forgeries } from '../driver/forgeries.ts';
import { SealedMessages } from './sealed-messages.ts';

const [asker, leader, other] = [NodeId(1), NodeId(2), NodeId(3)];
const request: PeerMessage = { kind: 'propose', from: asker, id: 5, transactions: [Uint8Array.of(97)] };
const refusal: PeerMessage = { kind: 'proposed', id: 5, outcome: { kind: 'refused', reason: 'sealed' } };

interface End {
  readonly messages: SealedMessages;
  readonly machine: TestMachine;
  readonly sent: PeerMessage[];
  readonly heard: PeerMessage[];
  readonly handedTo: NodeId[];
  readonly logged: string[];
}

/** Creates an endpoint that knows the given process ids. */
function endOf(id: NodeId, runs: ReadonlyMap<NodeId, number>): End {
  const machine = new TestMachine(id);
  const [sent, heard, handedTo, logged]: [PeerMessage[], PeerMessage[], NodeId[], string[]] = [[], [], [], []];
  const clock = { nowMs: () => 0, wallMs: () => 0, setTimer: () => () => undefined };
  const messages = new SealedMessages({
    id,
    machine,
    forgeries: new Forgeries({ clock, log: (event) => logged.push(event) }),
    reports: () => ({ runOf: (node) => runs.get(node), isTrusted: () => true }),
    send: (_to, messages) => sent.push(...messages),
    hear: (_from, message) => heard.push(message),
    sealedHere: (asked) => handedTo.push(asked),
  });
  return { messages, machine, sent, heard, handedTo, logged };
}

const runs = new Map([
  [asker, 11],
  [leader, 22],
  [other, 33],
]);

/** Returns the encrypted request as sent to the leader. */
function sealed(): PeerMessage {
  const from = endOf(asker, runs);
  from.messages.send(leader, [request]);
  const [message] = from.sent;
  if (message?.kind !== 'sealed') throw new Error('the request was not encrypted');
  return message;
}

test('decrypts a request once and silently drops replays', () => {
  const { messages, sent } = endOf(leader, runs);
  const message = sealed();
  expect(messages.opened(asker, message)).toEqual(request);
  expect(messages.opened(asker, message)).toBeUndefined();
  expect(sent).toEqual([]);
});

test.each<readonly [string, NodeId, NodeId, ReadonlyMap<NodeId, number>]>([
  ['to another leader', other, asker, runs],
  ['after the leader restarts', leader, asker, new Map([...runs, [leader, 23]])],
  ['after the sender restarts', leader, asker, new Map([...runs, [asker, 12]])],
  ['with a spoofed sender', leader, other, runs],
  ['before the sender’s first status report', leader, asker, new Map([[leader, 22]])],
])('rejects a request delivered %s', (_, at, from, known) => {
  const { messages, sent, logged } = endOf(at, known);
  expect(messages.opened(from, sealed())).toBeUndefined();
  expect(sent).toEqual([refusal]);
  // Repeated attempts are logged only once.
  messages.opened(from, sealed());
  expect(logged).toEqual(['unproven-request']);
});

test('a sealed leader refuses the request and transfers leadership to the sender', () => {
  const { messages, machine, sent, handedTo } = endOf(leader, runs);
  machine.isSealed = true;
  expect(messages.opened(asker, sealed())).toBeUndefined();
  expect({ sent, handedTo }).toEqual({ sent: [refusal], handedTo: [asker] });
  machine.isSealed = false;
  expect(messages.opened(asker, sealed())).toEqual(request);
});

test('refuses a request locally if the node is sealed or lacks the leader’s run id', () => {
  const isSealed = endOf(asker, runs);
  isSealed.machine.isSealed = true;
  const isNew = endOf(asker, new Map([[asker, 11]]));
  for (const { messages, sent, heard } of [isSealed, isNew]) {
    messages.send(leader, [request]);
    expect({ sent, heard }).toEqual({ sent: [], heard: [refusal] });
  }
});

const answers: readonly PeerMessage[] = [
  { kind: 'proposed', id: 5, outcome: { kind: 'appended', index: 7, term: 2, firstOrdinal: 0 } },
  { kind: 'read-index-reply', id: 6, outcome: { kind: 'confirmed', index: 7, timeMs: 1 } },
];

test.each(answers)('ignores an unencrypted $kind unless it is a refusal', (answer) => {
  const thief = endOf(leader, runs);
  thief.machine.isSealed = true;
  thief.messages.send(asker, [answer, refusal]);
  const { messages, machine, sent } = endOf(asker, runs);
  expect(thief.sent.map((message) => messages.opened(leader, message))).toEqual([undefined, refusal]);
  expect(sent).toEqual([]);
  // A sealed node cannot verify responses, but its only possible request is the bootstrap entry.
  machine.isSealed = true;
  expect(messages.opened(leader, answer)).toEqual(answer);
});

test.each(answers)('round-trips an encrypted $kind', (answer) => {
  const from = endOf(leader, runs);
  from.messages.send(asker, [answer]);
  expect(from.sent).toMatchObject([{ kind: 'sealed', about: answer.kind }]);
  expect(from.sent.map((message) => endOf(asker, runs).messages.opened(leader, message))).toEqual([answer]);
});
