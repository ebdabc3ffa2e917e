import { once } from 'node:events';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { acceptOnlyMsMax } from '../limits.ts';
import { overloadIntervalMs, queueDelayTargetMs } from '../request/overload/limits.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { handshakeBatchMax, toleratedConnectionsPerNetwork } from './limits.ts';

function createQueue(nowMs: () => number, isOverloaded = false) {
  const queue = new HandshakeQueue({ nowMs, isOverloaded: () => isOverloaded, onShed: () => undefined });
  /** Adds connections of one network, and closes them when the test ends. */
  return (count: number, network: string, startHandshake: () => void = () => undefined): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = new Socket();
      onTestFinished(() => void socket.destroy());
      queue.add(socket, network, startHandshake);
      return socket;
    });
}

test.each([
  { waitedMs: queueDelayTargetMs + 1, isProbeShed: false },
  { waitedMs: overloadIntervalMs + 1, isProbeShed: true },
])("sheds a network's few connections later than a flood: %o", async ({ waitedMs, isProbeShed }) => {
  let nowMs = 1_000;
  const connect = createQueue(() => nowMs, true);
  const flood = connect(2 * toleratedConnectionsPerNetwork, 'flood');
  const probes = connect(2, 'probe');
  nowMs += waitedMs;
  await Promise.any(flood.map((socket) => once(socket, 'close')));
  expect(probes.map((probe) => probe.destroyed)).toEqual([isProbeShed, isProbeShed]);
});

test.each([
  { turnMs: 0, turnsPerBatch: handshakeBatchMax },
  { turnMs: acceptOnlyMsMax / 2, turnsPerBatch: 2 },
])('starts handshakes in batches, one per turn unless the turns are long: %o', async ({ turnMs, turnsPerBatch }) => {
  let turn = 0;
  const startTurns: number[] = [];
  const count = 2 * handshakeBatchMax + 1;
  createQueue(() => turn * turnMs)(count, 'client', () => startTurns.push(turn));
  for (; startTurns.length < count; turn++) await setImmediate();
  // The first turn is left to further connections.
  const expected = Array.from({ length: count }, (_, at) => 1 + Math.floor(at / handshakeBatchMax) * turnsPerBatch);
  expect(startTurns).toEqual(expected);
});

test.each([1, 10])('starts a batch in each period of accepts, with turns of %i ms', async (turnMs) => {
  let nowMs = 0;
  const connect = createQueue(() => nowMs);
  const startsMs = new Set<number>();
  for (; nowMs < 3 * (acceptOnlyMsMax + turnMs); nowMs += turnMs) {
    connect(1, 'flood', () => startsMs.add(nowMs));
    await setImmediate();
  }
  expect([...startsMs]).toEqual([1, 2, 3].map((period) => period * (acceptOnlyMsMax + turnMs) - turnMs));
});
