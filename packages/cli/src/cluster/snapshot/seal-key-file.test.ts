import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { expect, test } from 'vitest';
import { readSealKey } from './seal-key-file.ts';

const file = join(createTemporaryFolder('lockstep-seal-key-').path, 'key');
const key = Buffer.from(Array.from({ length: 32 }, (_, at) => 255 - 7 * at));
const text = key.toString('base64');
const utf16 = (): Buffer => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le');

test.each([
  ['binary', key],
  ['text with blank lines and CRLF', `\r\n ${text} \r\n\r\n`],
  ['wrapped text in quotes', `"${text.slice(0, 20)}\n${text.slice(20)}"`],
  ['UTF-8 with a byte order mark', `\uFEFF${text}\n`],
  ['UTF-16LE', utf16()],
  ['UTF-16BE', utf16().swap16()],
])('reads a seal key that is saved as %s', (_name, content) => {
  writeFileSync(file, content);
  expect(readSealKey(file)).toEqual(key);
});

test('refuses a truncated key', () => {
  writeFileSync(file, text.slice(8));
  expect(() => readSealKey(file)).toThrow('neither a seal key');
});
