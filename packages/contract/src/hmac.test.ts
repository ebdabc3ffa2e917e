import { createHmac, createSecretKey, randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { computeHmac } from './hmac.ts';

test.each([1, 32, 64, 65, 131])('agrees with OpenSSL for a key of %i bytes', (keyBytes) => {
  const bytes = randomBytes(keyBytes);
  const key = createSecretKey(bytes);
  for (const length of [8_193, 8_192, 2_731, 2_730, 1_365, 64, 55, 1, 0])
    for (const message of [randomBytes(length), ...['a', '€', '😀', '\ud800'].map((text) => text.repeat(length))])
      for (const encoding of ['hex', 'base64url'] as const)
        expect(computeHmac(key, message, encoding)).toBe(createHmac('sha256', bytes).update(message).digest(encoding));
});
