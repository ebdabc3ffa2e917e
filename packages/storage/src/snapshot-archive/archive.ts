import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { decompressionOverheadBytesMax, decompressionRatioMax } from './limits.ts';
import { padToBlock, tarBlockBytes, tarHeader } from '../tar.ts';

// Wraps a snapshot file in the archive format that Vault clients expect: a gzipped tar with a non-empty
// SHA256SUMS.sealed. The gzip blocks are uncompressed (RFC 1951, section 3.2.4), because ciphertext does not compress.
// This also makes the archive's size predictable.

const fileName = 'state.lockstep';
const [sumsName, sealedName] = ['SHA256SUMS', 'SHA256SUMS.sealed'];
const storedBytesMax = 65_535;
/** Maximum size of an archive entry other than the snapshot file. */
const otherEntryBytesMax = 1024 * 1024;
const gzipHead = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);

interface SizedStream {
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Wraps a snapshot file in a Vault-compatible archive, and returns the stream and its total size. */
export function createSnapshotArchive(saved: SizedStream): SizedStream {
  const sums = tarBlockBytes + padToBlock(sumsLine(Buffer.alloc(32)).length);
  const tar = tarBlockBytes + padToBlock(saved.bytes) + 2 * sums + 2 * tarBlockBytes;
  const bytes = gzipHead.length + tar + 5 * Math.ceil(tar / storedBytesMax) + 8;
  return { bytes, chunks: encodeStoredGzip(encodeTar(saved), tar) };
}

function sumsLine(hash: Buffer): Buffer {
  return Buffer.from(`${hash.toString('hex')}  ${fileName}\n`);
}

async function* encodeTar({ bytes, chunks }: SizedStream): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  yield tarHeader(fileName, bytes);
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield Buffer.alloc(padToBlock(bytes) - bytes);
  const line = sumsLine(hash.digest());
  // The snapshot file is already authenticated and checksummed. Clients only check that SHA256SUMS.sealed is present.
  for (const name of [sumsName, sealedName]) {
    yield tarHeader(name, line.length);
    yield Buffer.concat([line, Buffer.alloc(padToBlock(line.length) - line.length)]);
  }
  yield Buffer.alloc(2 * tarBlockBytes);
}

/** Encodes data as gzip (RFC 1952) with uncompressed blocks. */
async function* encodeStoredGzip(data: AsyncIterable<Uint8Array>, total: number): AsyncGenerator<Uint8Array> {
  yield gzipHead;
  let sum = 0;
  let left = total;
  let buffered: Uint8Array[] = [];
  let bufferedBytes = 0;
  const block = (): Buffer => {
    const body = Buffer.concat(buffered);
    const slice = body.subarray(0, storedBytesMax);
    buffered = slice.length === body.length ? [] : [body.subarray(slice.length)];
    bufferedBytes -= slice.length;
    left -= slice.length;
    sum = crc32(slice, sum);
    const head = Buffer.alloc(5);
    head[0] = left === 0 ? 1 : 0;
    head.writeUInt16LE(slice.length, 1);
    head.writeUInt16LE(~slice.length & 0xffff, 3);
    return Buffer.concat([head, slice]);
  };
  for await (const piece of data) {
    buffered.push(piece);
    bufferedBytes += piece.length;
    while (bufferedBytes >= storedBytesMax) yield block();
  }
  if (bufferedBytes > 0) yield block();
  const end = Buffer.alloc(8);
  end.writeUInt32LE(sum, 0);
  end.writeUInt32LE(total % 2 ** 32, 4);
  yield end;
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
  const gunzip = createGunzip();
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
    const isTruncated = cause instanceof Error && 'code' in cause && cause.code === 'Z_BUF_ERROR';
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
