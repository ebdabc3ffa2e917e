import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { inspect } from 'node:util';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished, test } from 'vitest';
import { ldap } from './engine.ts';

const encode = (tag: string, content: string): string =>
  `${tag}84${(content.length / 2).toString(16).padStart(8, '0')}${content}`;
/** Encodes a SearchResultReference (RFC 4511, section 4.5.3) for the first request. */
const encodeReference = (content: string): string => encode('30', `020102${encode('73', content)}`);

test.each([
  ['a message of 1 GiB', '308440000000', 'a message exceeds'],
  ['endless large messages', encodeReference(encode('04', '61'.repeat(2 ** 20))).repeat(17), 'the responses exceed'],
  ['endless small messages', '30050201027300'.repeat(200_000), 'too many elements'],
  ['an element that exceeds its message', encodeReference('0405'), 'too many elements'],
  ['a negative length', encodeReference('0484fffffffa'), 'invalid length'],
])('a login fails if the server sends %s', async (_name, response, reason) => {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () => socket.end(response, 'hex'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const mount = tryEngine(ldap, { random: randomBytes });
  const url = `ldap://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await mount.request('write', 'config', { url, userdn: 'dc=test' });
  const failure = await mount.logIn('login/ann', { password: 'pw' }).catch((error: unknown) => error);
  expect(failure).toHaveProperty('code', 'unavailable');
  expect(inspect(failure)).toContain(reason);
});
