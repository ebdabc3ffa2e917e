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

/** One node's end, as it is when these runs are known. */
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

/** The request as it travels from the asker to the leader. */
function sealed(): PeerMessage {
  const from = endOf(asker, runs);
  from.messages.send(leader, [request]);
  const [message] = from.sent;
  if (message?.kind !== 'sealed') throw new Error('it left as it was');
  return message;
}

test('a request opens at the leader that it is for, once: what comes again is neither done nor refused', () => {
  const { messages, sent } = endOf(leader, runs);
  const message = sealed();
  expect(messages.opened(asker, message)).toEqual(request);
  expect(messages.opened(asker, message)).toBeUndefined();
  expect(sent).toEqual([]);
});

test.each<readonly [string, NodeId, NodeId, ReadonlyMap<NodeId, number>]>([
  ['to another leader', other, asker, runs],
  ['to a later run of the leader', leader, asker, new Map([...runs, [leader, 23]])],
  ['from a later run of the asker', leader, asker, new Map([...runs, [asker, 12]])],
  ['in the name of another member', leader, other, runs],
  ['before the asker has told of its run', leader, asker, new Map([[leader, 22]])],
])('it opens nowhere else: %s', (_, at, from, known) => {
  const { messages, sent, logged } = endOf(at, known);
  expect(messages.opened(from, sealed())).toBeUndefined();
  expect(sent).toEqual([refusal]);
  // Once, however often it is tried.
  messages.opened(from, sealed());
  expect(logged).toEqual(['unproven-request']);
});

test('a sealed leader refuses it, so that it is sent again, and hands over to who asked', () => {
  const { messages, machine, sent, handedTo } = endOf(leader, runs);
  machine.isSealed = true;
  expect(messages.opened(asker, sealed())).toBeUndefined();
  expect({ sent, handedTo }).toEqual({ sent: [refusal], handedTo: [asker] });
  machine.isSealed = false;
  expect(messages.opened(asker, sealed())).toEqual(request);
});

test('a sealed node sends no request, nor does one that does not know the leader yet: it hears a refusal instead', () => {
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

test.each(answers)('of a leader without the keys no $kind is believed that tells more than a refusal', (answer) => {
  const thief = endOf(leader, runs);
  thief.machine.isSealed = true;
  thief.messages.send(asker, [answer, refusal]);
  const { messages, machine, sent } = endOf(asker, runs);
  expect(thief.sent.map((message) => messages.opened(leader, message))).toEqual([undefined, refusal]);
  expect(sent).toEqual([]);
  // A sealed node can't tell: it founds a cluster, or asks for nothing.
  machine.isSealed = true;
  expect(messages.opened(leader, answer)).toEqual(answer);
});

test.each(answers)('a $kind of one that has them comes sealed, and opens', (answer) => {
  const from = endOf(leader, runs);
  from.messages.send(asker, [answer]);
  expect(from.sent).toMatchObject([{ kind: 'sealed', about: answer.kind }]);
  expect(from.sent.map((message) => endOf(asker, runs).messages.opened(leader, message))).toEqual([answer]);
});
