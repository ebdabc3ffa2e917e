import { readFileBytes } from '@lockstep/client/text-file';
import { createLocalError } from '../../program/failure.ts';

export const sealKeyBytes = 32;

/** Reads the file of `--seal-key`: the key itself, or its base64 text as an editor or a shell has saved it. */
export function readSealKey(file: string): Buffer {
  const content = readFileBytes(file);
  if (content.length === sealKeyBytes) return content;
  // The decoder skips what is not base64: line ends, quotes, a byte order mark and the zero bytes of UTF-16.
  const key = Buffer.from(content.toString('latin1'), 'base64');
  if (key.length === sealKeyBytes) return key;
  throw createLocalError(`${file} is neither a seal key of ${sealKeyBytes} bytes nor its base64 text`);
}
