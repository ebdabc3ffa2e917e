import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readPgpKeys } from './pgp-key-files.ts';

const folder = mkdtempSync(join(tmpdir(), 'pgp-key-files-'));
afterAll(() => rmSync(folder, { recursive: true }));

const armored = `-----BEGIN PGP PUBLIC KEY BLOCK-----
Comment: a key

mDMEZ4AA
AAEC
=abcd
-----END PGP PUBLIC KEY BLOCK-----
`;

it.each([
  ['as gpg writes it', armored],
  ['in UTF-16 with CRLF', Buffer.from(`\uFEFF${armored.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['with blanks at its line ends', armored.replaceAll('\n', ' \n')],
  ['with indented lines', armored.replaceAll(/^/gm, '  ')],
])('reads an armored key %s', (_name, content) => {
  const file = join(folder, 'key.asc');
  writeFileSync(file, content);
  expect(readPgpKeys(file)).toEqual(['mDMEZ4AAAAEC']);
});
