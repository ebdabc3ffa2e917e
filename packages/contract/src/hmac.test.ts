import { createHmac, createSecretKey, randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { HmacSha256 } from './hmac.ts';

test.each([
  [
    'case 2',
    Buffer.from('Jefe'),
    'what do ya want for nothing?',
    '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843',
  ],
  [
    'case 6',
    Buffer.alloc(131, 0xaa),
    'Test Using Larger Than Block-Size Key - Hash Key First',
    '60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54',
  ],
])('computes test %s of RFC 4231', (_name, key, message, expected) => {
  expect(new HmacSha256(createSecretKey(key)).digest(message, 'hex')).toBe(expected);
});

test.each([1, 32, 64, 65])('agrees with OpenSSL on messages of any size under a key of %i bytes', (keyBytes) => {
  const key = createSecretKey(randomBytes(keyBytes));
  const hmac = new HmacSha256(key);
  for (const length of [2049, 2048, 2047, 684, 683, 682, 64, 56, 55, 1, 0]) {
    const texts = ['a', 'é', '€', '😀', '\ud800', '\0'].map((character) => character.repeat(length));
    for (const message of [randomBytes(length), ...texts])
      expect(hmac.digest(message, 'base64url')).toBe(createHmac('sha256', key).update(message).digest('base64url'));
  }
});
