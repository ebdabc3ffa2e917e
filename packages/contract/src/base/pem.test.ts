import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodePem, encodePemBlocks, findFirstPemLabel, isCertificateLabel, isDer, parsePemBlocks } from './pem.ts';

const first = encodePem('CERTIFICATE', Buffer.from('first'));
const parse = (text: string): unknown => parsePemBlocks(text, 'a').map(({ label, der }) => ({ label, der }));

test.each([
  ['-----BEGIN CERTIFICATE-----\nAAAA', 'a has an unterminated CERTIFICATE block at line 4'],
  [`-----BEGIN CERTIFICATE-----\nAAAA\n${first}`, 'a has a CERTIFICATE block at line 4 that has no END line'],
  [first.replace('Z', '*'), 'a has a CERTIFICATE block at line 4 that is not base64'],
  [first.replace('Z', ''), 'a has a CERTIFICATE block at line 4 that is not base64'],
  [first.replaceAll('\n', '\\n'), 'at line 4 that has the two characters \\n in place of its line ends'],
  [first.replace('\n', '\nProc-Type: 4,ENCRYPTED\n'), 'at line 4 that is encrypted with a passphrase'],
])('names the line and the cause for %j', (text, message) => {
  expect(() => parse(`${first}\n${text}`)).toThrow(message);
});

test('does not examine unwanted blocks', () => {
  const text = `-----BEGIN PRIVATE KEY-----\n*\n${first}`;
  expect(parsePemBlocks(text, 'a', isCertificateLabel)).toMatchObject([{ der: Buffer.from('first') }]);
  expect(findFirstPemLabel(text)).toBe('PRIVATE KEY');
});

test.each(['#', '# ', '  ## '])('skips a block that is commented out with %j, as OpenSSL does', (mark) => {
  const old = encodePem('CERTIFICATE', Buffer.from('old'));
  for (const commented of [old.replaceAll(/^/gm, mark), mark + old, old.replaceAll(/^-/gm, `${mark}-`)])
    expect(parse(`${commented}\n${first}\n${commented}`)).toEqual(parse(first));
});

const blockLists = fc.array(
  fc.record({
    label: fc.constantFrom('CERTIFICATE', 'X509 CRL', 'EC PRIVATE KEY'),
    der: fc.uint8Array({ minLength: 1, maxLength: 200, size: 'max' }).map((bytes) => Buffer.from(bytes)),
  }),
  { minLength: 1, maxLength: 4 },
);

test('reads back what it writes, with any line ends and any text between the blocks', async () => {
  const lineEnds = fc.constantFrom('\n', '\r\n', '\r', '\r\r\n', '\n\n', ' ', '', ' \n\t', '\u00a0\n');
  const comments = fc.string({ unit: 'grapheme' });
  await fc.assert(
    fc.property(blockLists, lineEnds, comments, (blocks, lineEnd, comment) => {
      const texts = blocks.map(({ label, der }) => encodePem(label, der).replaceAll('\n', lineEnd));
      const isFirstCommentedOut = comment.trimStart().startsWith('#') && /^[# ]+$/.test(comment);
      expect(parse(['', ...texts, ''].join(comment))).toEqual(isFirstCommentedOut ? blocks.slice(1) : blocks);
    }),
    { seed: 134, numRuns: 300 },
  );
});

test('writes the strict format of RFC 7468, section 3', async () => {
  const strict = /^(-----BEGIN ([A-Z0-9 ]+)-----\n([A-Za-z0-9+/]{64}\n)*[A-Za-z0-9+/=]{4,64}\n-----END \2-----\n)+$/;
  await fc.assert(
    fc.property(blockLists, (blocks) => strict.test(encodePemBlocks(blocks))),
    { seed: 134 },
  );
});

test.each([
  ['3003020100', true],
  [`308180${'00'.repeat(128)}`, true],
  ['300302010000', false],
  ['3082', false],
  ['3080', false],
  ['', false],
])('isDer(%s) is %s', (hex, expected) => {
  expect(isDer(Buffer.from(hex, 'hex'))).toBe(expected);
});
