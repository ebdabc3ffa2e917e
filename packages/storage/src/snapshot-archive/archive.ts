import { Readable } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { decompressionOverheadBytesMax, decompressionRatioMax, savedSnapshotChunkBytes } from './limits.ts';
import { padToBlock, tarBlockBytes, tarHeader } from '../tar.ts';

/** Size at which a tar entry of an archive ends. A save buffers one entry. */
export const archiveEntryBytes: number = 1024 * 1024;

// Wraps a snapshot file in the archive format that Vault clients expect: a gzipped tar with a non-empty
// SHA256SUMS.sealed. The gzip blocks are uncompressed (RFC 1951, section 3.2.4), because ciphertext does not compress.
//
// A tar entry starts with its size, so the file is split into entries of the same name. A reader concatenates them, as
// `tar -xO` does.

const fileName = 'state.lockstep';
const sumsName = 'SHA256SUMS';
const sealedName = 'SHA256SUMS.sealed';
const storedBytesMax = 65_535;
/** Maximum size of an archive entry other than the snapshot file. */
const otherEntryBytesMax = 1024 * 1024;
const gzipHead = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);

/** A snapshot file that is being written. */
export interface SnapshotFileStream {
  /** The file's content. An empty chunk means that the writer is still working. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Returns the SHA-256 of the content, after `chunks` has ended. */
  readonly digest: () => Buffer;
}

/**
 * Wraps a snapshot file in a Vault-compatible archive (RFC 1952). Yields the first bytes at once, and an empty block
 * for each empty chunk, which keeps the connection from becoming idle. If `chunks` throws, the archive has no end.
 */
export async function* createSnapshotArchive(file: SnapshotFileStream): AsyncGenerator<Uint8Array> {
  yield gzipHead;
  let sum = 0;
  let total = 0;
  for await (const data of encodeTar(file)) {
    sum = data.length === 0 ? sum : crc32(data, sum);
    total += data.length;
    yield encodeStoredBlocks(data);
  }
  const end = Buffer.alloc(8);
  end.writeUInt32LE(sum, 0);
  end.writeUInt32LE(total % 2 ** 32, 4);
  yield Buffer.concat([encodeBlockHeader(0, true), end]);
}

async function* encodeTar({ chunks, digest }: SnapshotFileStream): AsyncGenerator<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    if (chunk.length === 0) yield chunk;
    else pieces.push(chunk);
    bytes += chunk.length;
    if (bytes < archiveEntryBytes) continue;
    yield* encodeTarEntry(fileName, pieces.splice(0));
    bytes = 0;
  }
  yield* encodeTarEntry(fileName, pieces);
  // The snapshot file is already authenticated and checksummed. Clients only check that SHA256SUMS.sealed is present.
  const line = Buffer.from(`${digest().toString('hex')}  -\n`);
  for (const name of [sumsName, sealedName]) yield* encodeTarEntry(name, [line]);
  yield Buffer.alloc(2 * tarBlockBytes);
}

function encodeTarEntry(name: string, pieces: readonly Uint8Array[]): readonly Uint8Array[] {
  const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  return [tarHeader(name, bytes), ...pieces, Buffer.alloc(padToBlock(bytes) - bytes)];
}

/** Encodes data as uncompressed blocks, or as one empty block. */
function encodeStoredBlocks(data: Uint8Array): Buffer {
  const blocks: Uint8Array[] = [];
  for (let offset = 0; offset === 0 || offset < data.length; offset += storedBytesMax) {
    const slice = data.subarray(offset, offset + storedBytesMax);
    blocks.push(encodeBlockHeader(slice.length, false), slice);
  }
  return Buffer.concat(blocks);
}

function encodeBlockHeader(bytes: number, isFinal: boolean): Buffer {
  const head = Buffer.alloc(5);
  head[0] = isFinal ? 1 : 0;
  head.writeUInt16LE(bytes, 1);
  head.writeUInt16LE(~bytes & 0xffff, 3);
  return head;
}

/**
 * Yields the snapshot file from an archive, or the input unchanged if it is not gzip. Throws `invalid-input` if the
 * archive is corrupt or has no snapshot.
 */
export async function* extractSnapshotArchive(data: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pieces = data[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  while (start.length < 2) {
    const next = await pieces.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  const whole = (async function* () {
    yield start;
    yield* { [Symbol.asyncIterator]: () => pieces };
  })();
  if (start[0] === gzipHead[0] && start[1] === gzipHead[1]) yield* extractSnapshotEntry(decompress(whole));
  else yield* whole;
}

async function* decompress(data: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const from = Readable.from(data);
  const gunzip = createGunzip({ chunkSize: savedSnapshotChunkBytes });
  from.on('error', (error) => gunzip.destroy(error));
  try {
    const pieces: AsyncIterable<Buffer> = from.pipe(gunzip);
    let bytes = 0;
    for await (const piece of pieces) {
      bytes += piece.length;
      if (bytes > decompressionRatioMax * gunzip.bytesWritten + decompressionOverheadBytesMax)
        throw new LockstepError('invalid-input', 'the archive expands too much to be a snapshot');
      yield piece;
    }
  } catch (cause) {
    if (cause instanceof LockstepError) throw cause;
    const isTruncated = getErrorCode(cause) === 'Z_BUF_ERROR';
    const reason = isTruncated ? 'the file is truncated' : 'the file is corrupt: its archive cannot be decompressed';
    throw new LockstepError('invalid-input', reason, { cause });
  } finally {
    from.destroy();
  }
}

async function* extractSnapshotEntry(tar: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  let entry: { readonly isFile: boolean; bytes: number; padding: number } | undefined;
  let isFound = false;
  for await (const piece of tar) {
    rest = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    for (;;) {
      if (entry === undefined) {
        if (rest.length < tarBlockBytes) break;
        const header = rest.subarray(0, tarBlockBytes);
        rest = rest.subarray(tarBlockBytes);
        if (header[0] === 0) continue;
        entry = parseTarHeader(header);
        isFound ||= entry.isFile;
      }
      const slice = rest.subarray(0, entry.bytes);
      if (entry.isFile && slice.length > 0) yield slice;
      entry.bytes -= slice.length;
      const skipped = entry.bytes > 0 ? 0 : Math.min(entry.padding, rest.length - slice.length);
      entry.padding -= skipped;
      rest = rest.subarray(slice.length + skipped);
      if (entry.bytes > 0 || entry.padding > 0) break;
      entry = undefined;
    }
  }
  if (!isFound) throw missingSnapshotError();
}

function parseTarHeader(header: Buffer): { readonly isFile: boolean; bytes: number; padding: number } {
  const name = header.toString('latin1', 0, 100).replace(/\0.*$/s, '');
  const bytes =
    header[124] === 0x80
      ? Number(header.readBigUInt64BE(128))
      : Number.parseInt(header.toString('latin1', 124, 135), 8);
  const isFile = name === fileName;
  if (!Number.isSafeInteger(bytes) || bytes < 0 || (!isFile && bytes > otherEntryBytesMax))
    throw missingSnapshotError();
  return { isFile, bytes, padding: padToBlock(bytes) - bytes };
}

function missingSnapshotError(): LockstepError {
  return new LockstepError('invalid-input', `the archive has no ${fileName}: it is not a Lockstep snapshot`);
}
