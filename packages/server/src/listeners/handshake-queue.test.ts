import { once } from 'node:events';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { overloadIntervalMs, queueDelayTargetMs } from '../request/overload/limits.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { handshakeBatchMax } from './limits.ts';

test.each([
  { waitedMs: queueDelayTargetMs + 1, isProbeShed: false },
  { waitedMs: overloadIntervalMs + 1, isProbeShed: true },
])("sheds a network's only connection later than a flood: %o", async ({ waitedMs, isProbeShed }) => {
  let nowMs = 1_000;
  const queue = new HandshakeQueue({
    nowMs: () => nowMs,
    isOverloaded: () => true,
    onAccepted: () => undefined,
    onShed: () => undefined,
  });
  const [flood, probe] = [new Socket(), new Socket()];
  const sockets = [new Socket(), flood, new Socket(), probe];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  for (const socket of sockets) queue.add(socket, socket === probe ? 'probe' : 'flood', () => undefined);
  nowMs += waitedMs;
  await once(flood, 'close');
  expect(probe.destroyed).toBe(isProbeShed);
});

test('starts handshakes in batches, but on average one in each turn', async () => {
  const queue = new HandshakeQueue({
    nowMs: () => 0,
    isOverloaded: () => false,
    onAccepted: () => undefined,
    onShed: () => undefined,
  });
  let turn = 0;
  const startTurns: number[] = [];
  const count = 2 * handshakeBatchMax + 1;
  for (let added = 0; added < count; added++) queue.add(new Socket(), 'client', () => startTurns.push(turn));
  for (; startTurns.length < count; turn++) await setImmediate();
  expect(startTurns).toEqual(Array.from({ length: count }, (_, at) => at - (at % handshakeBatchMax)));
});
