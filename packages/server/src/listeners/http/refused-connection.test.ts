import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { rejectConnection } from './refused-connection.ts';

test.each([
  ['HPE_INVALID_URL', /^HTTP\/1\.1 400 /],
  // If the handshake completed late, the client would mistake an error written now for the response to its request.
  ['ERR_TLS_HANDSHAKE_TIMEOUT', /^$/],
])('responds to %s with %s', async (code, response) => {
  const socket = new PassThrough();
  let received = '';
  socket.on('data', (chunk) => (received += chunk));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  rejectConnection(Object.assign(new Error(code), { code }), socket);
  await closed;
  expect(received).toMatch(response);
});
