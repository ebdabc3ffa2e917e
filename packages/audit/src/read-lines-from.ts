import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { auditLineCharsMax } from './limits.ts';

/** Current name and size of an audit file. A rotated file may have been compressed since it was listed. */
export interface AuditFile {
  readonly name: string;
  /** File size. Undefined for a compressed file, which can only be read from the start. */
  readonly bytes: number | undefined;
}

export interface LineWithPosition {
  /** Index of the line's file in the file list. */
  readonly file: number;
  /** Offset of the line, in uncompressed bytes. */
  readonly offset: number;
  readonly text: string;
}

/** Finds the file `name` or its compressed copy. Throws `unavailable` if neither is readable. */
export async function resolveAuditFile(name: string): Promise<AuditFile> {
  const plain = await stat(name).catch(() => undefined);
  if (plain !== undefined) return { name, bytes: plain.size };
  try {
    await (await open(`${name}.gz`)).close();
  } catch (cause) {
    throw new LockstepError('unavailable', `an audit file was moved or can't be read`, { cause });
  }
  return { name: `${name}.gz`, bytes: undefined };
}

/**
 * Yields complete audit lines, starting at byte offset `from` of `files[file]` and continuing through the newer files.
 *
 * @param files - Audit files, newest first.
 */
export async function* readAuditLinesFromOffset(
  files: readonly string[],
  file: number,
  from: number,
): AsyncGenerator<LineWithPosition> {
  for (let index = file; index >= 0; index--) {
    const name = files[index];
    if (name === undefined) return;
    for await (const { offset, text } of readFileLines(await resolveAuditFile(name), index === file ? from : 0))
      yield { file: index, offset, text };
  }
}

async function* readFileLines(
  { name, bytes }: AuditFile,
  from: number,
): AsyncGenerator<Omit<LineWithPosition, 'file'>> {
  // Start one byte early to detect whether a line begins exactly at `from`.
  let offset = bytes === undefined ? 0 : Math.max(0, from - 1);
  let rest: Buffer = Buffer.alloc(0);
  let isWhole = offset === 0;
  for await (const chunk of readChunks(name, bytes === undefined ? undefined : offset)) {
    const read = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let begin = 0;
    for (let end = read.indexOf(newline); end !== -1; end = read.indexOf(newline, begin)) {
      if (isWhole && offset + begin >= from) yield { offset: offset + begin, text: read.toString('utf8', begin, end) };
      isWhole = true;
      begin = end + 1;
    }
    offset += begin;
    rest = read.subarray(begin);
    if (rest.length > auditLineCharsMax) return;
  }
}

const newline = 10;
const chunkBytes = 256 * 1024;

async function* readChunks(name: string, start: number | undefined): AsyncGenerator<Buffer> {
  const file = createReadStream(name, { start: start ?? 0, highWaterMark: chunkBytes });
  const bytes: Readable =
    start === undefined ? pipeline(file, createGunzip({ chunkSize: chunkBytes }), () => undefined) : file;
  try {
    for await (const chunk of bytes) if (Buffer.isBuffer(chunk)) yield chunk;
  } catch (cause) {
    const isCorrupt = (getErrorCode(cause) ?? '').startsWith('Z_');
    // Stop without an error at corrupt gzip data. The lines before it are usable, and `lockstep audit verify` reports
    // the corruption.
    if (!isCorrupt) throw new LockstepError('unavailable', `an audit file can't be read`, { cause });
  }
}
