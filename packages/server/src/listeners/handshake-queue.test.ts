import { once } from 'node:events';
import { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { overloadIntervalMs, queueDelayTargetMs } from '../request/overload/limits.ts';
import { HandshakeQueue } from './handshake-queue.ts';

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
