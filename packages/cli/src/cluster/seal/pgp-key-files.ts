import { decodeLossily, TextInputError } from '@lockstep/client/text-decoding';
import { readFileBytes } from '@lockstep/client/text-file';
import { createLocalError } from '../../program/failure.ts';

/**
 * Reads PGP public keys from a comma-separated list of binary, ASCII-armored or base64 files. Returns them in base64.
 */
export function readPgpKeys(files: string): readonly string[] {
  return files.split(',').map((file) => toBase64(read(file.trim())));
}

function read(file: string): Buffer {
  try {
    return readFileBytes(file, { source: `the PGP key ${file}` });
  } catch (error) {
    if (!(error instanceof TextInputError)) throw error;
    throw createLocalError(error.message, 'To write a key to a file: gpg --armor --export NAME > FILE');
  }
}

function toBase64(content: Buffer): string {
  // A copy from a mail or a terminal adds blanks around the lines.
  const lines = decodeLossily(content).split('\n');
  const text = lines.map((line) => line.trim()).join('\n');
  // ASCII armor (RFC 9580, section 6.2): headers, a blank line, base64 data and an optional checksum.
  const armoured = /^-----BEGIN PGP PUBLIC KEY BLOCK-----\n(?:.+\n)*\n([A-Za-z0-9+/=\n]+?)(?:\n=.{4})?\n-----END/m.exec(
    text,
  );
  if (armoured?.[1] !== undefined) return armoured[1].replaceAll(/\s/g, '');
  return /^[A-Za-z0-9+/=\s]+$/.test(text) ? text.replaceAll(/\s/g, '') : content.toString('base64');
}
