import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { inspect } from 'node:util';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished, test } from 'vitest';
import { ldap } from './engine.ts';

const secret = 'Tangerine-Walrus';

/**
 * Encodes an LDAP BindResponse with the result `unavailable` (RFC 4511 §4.2.2). Assumes that the request and response
 * are each shorter than 128 bytes.
 */
function unavailableResponse(request: Buffer, diagnostic: string): Buffer {
  const element = (tag: number, content: readonly number[]) => [tag, content.length, ...content];
  const messageId = request.subarray(2, 4 + request.readUInt8(3));
  const result = [...element(0x0a, [52]), ...element(0x04, []), ...element(0x04, [...Buffer.from(diagnostic)])];
  return Buffer.from(element(0x30, [...messageId, ...element(0x61, result)]));
}

test.each([
  ['bindpass', { binddn: 'cn=search', bindpass: secret }, 'other'],
  ["the user's password", {}, secret],
])("%s is redacted from the directory's error", async (_name, config, password) => {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (request: Buffer) => socket.write(unavailableResponse(request, `echo ${secret}`)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const mount = tryEngine(ldap, { random: randomBytes });
  const url = `ldap://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await mount.request('write', 'config', { url, userdn: 'dc=test', ...config });
  const failure = await mount.logIn('login/ann', { password }).catch((error: unknown) => error);
  // The client is unauthenticated, so the message must not name the server.
  expect(failure).toHaveProperty('message', 'no LDAP server responded');
  const output = inspect(failure);
  expect(output).toContain('echo [secret]');
  expect(output).not.toContain(secret);
});
