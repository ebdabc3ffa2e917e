import { createHmac, createSecretKey } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { oneShotHmacTextLengthMax } from './limits.ts';
import { TextHmac } from './text-hmac.ts';

test.each([
  [Buffer.alloc(20, 0x0b), 'Hi There', 'b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7'],
  [
    Buffer.from('Jefe'),
    'what do ya want for nothing?',
    '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843',
  ],
])('matches test case %$ of RFC 4231', (key, text, expected) => {
  expect(new TextHmac(createSecretKey(key)).digest(text)).toBe(expected);
});

test('matches OpenSSL for any key and sequence of strings, including lone surrogates', () => {
  const codeUnits = fc.array(fc.nat(0xff_ff)).map((units) => String.fromCodePoint(...units));
  const texts = fc.array(fc.oneof(codeUnits, fc.string({ unit: 'binary' })));
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 64, size: 'max' }), texts, (bytes, values) => {
      const key = createSecretKey(bytes);
      const hmac = new TextHmac(key);
      for (const value of values)
        expect(hmac.digest(value)).toBe(createHmac('sha256', key).update(value).digest('hex'));
    }),
  );
});

test.each(['a', 'é', '€', '😀', '\ud800'])('matches OpenSSL for every length around the one-shot limit: %j', (unit) => {
  const key = createSecretKey(Buffer.alloc(32, 7));
  const hmac = new TextHmac(key);
  for (let count = oneShotHmacTextLengthMax + 2; count >= 0; count--) {
    const text = unit.repeat(count);
    expect(hmac.digest(text)).toBe(createHmac('sha256', key).update(text).digest('hex'));
  }
});

test('rejects a key longer than one block', () => {
  expect(() => new TextHmac(createSecretKey(Buffer.alloc(65)))).toThrow('the HMAC key must fit in one block');
});
