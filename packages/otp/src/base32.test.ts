import { expect, test } from 'vitest';
import { decodeBase32 } from './base32.ts';

// RFC 4648, section 10, encodes these texts as MY, MZXQ, MZXW6, MZXW6YQ and MZXW6YTB.
test.each([
  ['MZ', 'f'],
  ['MZX', 'f'],
  ['MZX7', 'fo'],
  ['MZXW7', 'foo'],
  ['MZXW67', 'foo'],
  ['MZXW6YX', 'foob'],
  ['MZXW6YTB7', 'fooba'],
])('ignores the bits of %s after its last whole byte', (text, decoded) => {
  expect(decodeBase32(text)?.toString()).toBe(decoded);
});

test.each(['MZXW1', 'MZ=XW', 'MZXWé'])('rejects %s, which has a character outside the alphabet', (text) => {
  expect(decodeBase32(text)).toBeUndefined();
});
