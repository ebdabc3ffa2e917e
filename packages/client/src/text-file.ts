// Reads the files and pipes that users supply. The CLI, the agent and a node's configuration use no other reader.
import { closeSync, openSync, readSync } from 'node:fs';
import { getErrorCode } from '@lockstep/contract/errors';
import { decodeText, TextInputError } from './text-decoding.ts';

/** Default size limit of a file or pipe that a user supplies. It fits a node's largest request, also in UTF-16. */
const inputBytesMax = 4 * 1024 * 1024;

export interface ReadOptions {
  /** Names the input in an error. The default is `the file PATH`. */
  readonly source?: string;
  /** Reading stops with an error after this many bytes. The default is `inputBytesMax`. */
  readonly bytesMax?: number;
  /** The default is `decodeText`. */
  readonly decode?: (bytes: Buffer, source: string) => string;
}

const chunkBytes = 64 * 1024;

/**
 * Reads a text file, which may be a pipe or a device.
 *
 * @throws {TextInputError} If the file is unreadable, too large or not text. `cause` has a system call's error.
 */
export function readTextFile(path: string, options: ReadOptions = {}): string {
  const { source = `the file ${path}`, decode = decodeText } = options;
  return decode(readFileBytes(path, options), source);
}

/**
 * Reads a file that need not be text.
 *
 * @throws {TextInputError} If the file is unreadable or too large.
 */
export function readFileBytes(path: string, options: Omit<ReadOptions, 'decode'> = {}): Buffer {
  const { source = `the file ${path}`, bytesMax = inputBytesMax } = options;
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const chunks: Buffer[] = [];
  let length = 0;
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, 'r');
    while (length <= bytesMax) {
      const count = readSync(descriptor, buffer);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(buffer.subarray(0, count)));
      length += count;
    }
  } catch (cause) {
    throw createReadError(source, cause);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
  throw createSizeError(source, bytesMax);
}

/** Like `readTextFile`, but for a stream, such as stdin. */
export async function readTextStream(
  stream: AsyncIterable<Buffer>,
  options: ReadOptions & { readonly source: string },
): Promise<string> {
  const { source, bytesMax = inputBytesMax, decode = decodeText } = options;
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > bytesMax) break;
    }
  } catch (cause) {
    throw createReadError(source, cause);
  }
  if (length > bytesMax) throw createSizeError(source, bytesMax);
  return decode(Buffer.concat(chunks), source);
}

const reasonsByCode: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'it does not exist'],
  ['EACCES', 'permission denied'],
  ['EISDIR', 'it is a folder'],
]);

function createReadError(source: string, cause: unknown): TextInputError {
  const code = getErrorCode(cause) ?? 'unknown error';
  const reason = reasonsByCode.get(code);
  const message = `cannot read ${source} (${code})${reason === undefined ? '' : `: ${reason}`}`;
  return new TextInputError('unreadable', message, { cause });
}

function createSizeError(source: string, bytesMax: number): TextInputError {
  const kibibytes = bytesMax / 1024;
  const limit = kibibytes % 1024 === 0 ? `${kibibytes / 1024} MiB` : `${kibibytes} KiB`;
  return new TextInputError('too-large', `${source} is larger than the limit of ${limit}`);
}
