import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { refuseConnection } from './refused-connection.ts';

test.each([
  ['HPE_INVALID_URL', /^HTTP\/1\.1 400 /],
  // Node would send it as soon as the handshake is over after all, as if it were the answer to a request.
  ['ERR_TLS_HANDSHAKE_TIMEOUT', /^$/],
])('%s is answered with %s', async (code, answer) => {
  const socket = new PassThrough();
  let got = '';
  socket.on('data', (chunk) => (got += chunk));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  refuseConnection(Object.assign(new Error(code), { code }), socket);
  await closed;
  expect(got).toMatch(answer);
});
