import { once } from 'node:events';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createReadPacer } from './outbound-tls.ts';

test('delivers the data that waited when the server reset the connection', async () => {
  const socket = new Socket().on('error', () => undefined);
  const stream = createReadPacer()(socket);
  let received = '';
  stream.on('data', (chunk: Buffer) => (received += chunk.toString()));
  await setImmediate();
  // A slow read makes the next one wait.
  stream.once('data', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20));
  for (const chunk of ['a', 'b']) socket.emit('data', Buffer.from(chunk));
  const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
  socket.destroy(reset);
  expect(await once(stream, 'error')).toEqual([reset]);
  expect(received).toBe('ab');
});
