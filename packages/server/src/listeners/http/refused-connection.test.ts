import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { refuseConnection } from './refused-connection.ts';

test.each([
  ['HPE_INVALID_URL', /^HTTP\/1\.1 400 /],
  // If the handshake completed late, the client would mistake an error written now for the response to its request.
  ['ERR_TLS_HANDSHAKE_TIMEOUT', /^$/],
])('responds to %s with %s', async (code, answer) => {
  const socket = new PassThrough();
  let got = '';
  socket.on('data', (chunk) => (got += chunk));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  refuseConnection(Object.assign(new Error(code), { code }), socket);
  await closed;
  expect(got).toMatch(answer);
});
