// The CLI's use of the client's reader. Its errors end a command as local errors.
import { existsSync, readFileSync } from 'node:fs';
import { decodeValue, TextInputError } from '@lockstep/client/text-decoding';
import * as reader from '@lockstep/client/text-file';
import { isDer } from '@lockstep/contract/pem';
import { createLocalError } from './failure.ts';
import { requestBytesMax, requireSizeWithin } from './limits.ts';
import type { Terminal } from './terminal.ts';

const binaryDataHint = 'Encode binary data first, for example with base64: base64 < FILE | lockstep kv put PATH KEY=-';
const derHint = `Convert a certificate with: openssl x509 -inform der -in FILE -out FILE.pem
For a CSR, CRL or key, use openssl req, crl or pkey.
${binaryDataHint}`;

/** Reads a file, or stdin for `-`. This keeps secrets out of command-line arguments. */
export async function readFileOrStdin(
  source: string,
  readStdin: Terminal['readStdin'],
  options?: reader.ReadOptions,
): Promise<string> {
  return source === '-' ? await readStdin(options) : readTextFile(source, options);
}

/** @throws {CliError} If the file is unreadable, too large or not text. */
export function readTextFile(file: string, options?: reader.ReadOptions): string {
  try {
    return reader.readTextFile(file, options);
  } catch (error) {
    throw toCliError(error);
  }
}

/** @throws {CliError} If the stream is unreadable, too large or not text. */
export async function readStdinText(stdin: AsyncIterable<Buffer>, options?: reader.ReadOptions): Promise<string> {
  try {
    return await reader.readTextStream(stdin, { source: 'stdin', ...options });
  } catch (error) {
    throw toCliError(error);
  }
}

/** Reads the file of `field=@file`. A missing "file" may be a password that starts with `@`, so no error names it. */
export function readFieldFile(field: string, file: string): string {
  if (existsSync(file)) return readTextFile(file, { decode: decodeFieldValue });
  throw createLocalError(
    `cannot read the file for the field ${field} (ENOENT)`,
    `Check the file's name. If the value itself starts with @, write '${field}=\\@…'.`,
  );
}

/** Decodes the value of a field. The API carries only text, so an error says how to send binary data. */
export function decodeFieldValue(bytes: Buffer, source: string): string {
  try {
    const value = decodeValue(bytes, source);
    requireSizeWithin(value, requestBytesMax, source);
    return value;
  } catch (error) {
    throw isDer(bytes)
      ? createLocalError(`${source} is in DER, but the API takes PEM`, derHint)
      : toCliError(error, binaryDataHint);
  }
}

/**
 * Returns an argument or a variable's value, and throws if Node.js has replaced bytes in it. Only Linux shows whether
 * a U+FFFD was there before, so other systems refuse that character.
 */
export function requireIntactText(text: string, origin: 'cmdline' | 'environ', source: string): string {
  const file = `/proc/self/${origin}`;
  if (!text.includes('\uFFFD') || (existsSync(file) && readFileSync(file).includes(`${text}\0`))) return text;
  throw createLocalError(
    `${source} is not UTF-8 text`,
    `${binaryDataHint}\nConvert text in another encoding with iconv.`,
  );
}

function toCliError(error: unknown, hint?: string): unknown {
  return error instanceof TextInputError ? createLocalError(error.message, hint) : error;
}
