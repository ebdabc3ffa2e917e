import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { archiveGrowthBytesMax, archiveRatioMax } from './limits.ts';

// Vault clients expect a snapshot to be a gzipped tar with a non-empty SHA256SUMS.sealed. This module wraps the
// snapshot file in such an archive. Ciphertext does not compress, so it uses stored blocks (RFC 1951, section 3.2.4),
// which are cheap and make the length known in advance.

const fileName = 'state.lockstep';
const [sumsName, sealedName] = ['SHA256SUMS', 'SHA256SUMS.sealed'];
const tarBlock = 512;
const storedBytesMax = 65_535;
/** Maximum size of an archive entry other than the snapshot file. */
const besideBytesMax = 1024 * 1024;
const gzipHead = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);

interface Sized {
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Wraps a snapshot file in a Vault-compatible archive, and returns the stream and its total size. */
export function archived(saved: Sized): Sized {
  const sums = tarBlock + padded(sumsLine(Buffer.alloc(32)).length);
  const tar = tarBlock + padded(saved.bytes) + 2 * sums + 2 * tarBlock;
  const bytes = gzipHead.length + tar + 5 * Math.ceil(tar / storedBytesMax) + 8;
  return { bytes, chunks: stored(tarOf(saved), tar) };
}

function padded(bytes: number): number {
  return Math.ceil(bytes / tarBlock) * tarBlock;
}

function sumsLine(hash: Buffer): Buffer {
  return Buffer.from(`${hash.toString('hex')}  ${fileName}\n`);
}

async function* tarOf({ bytes, chunks }: Sized): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  yield tarHeader(fileName, bytes);
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield Buffer.alloc(padded(bytes) - bytes);
  const line = sumsLine(hash.digest());
  // The snapshot file is already authenticated and checksummed. Clients only check that SHA256SUMS.sealed is present.
  for (const name of [sumsName, sealedName]) {
    yield tarHeader(name, line.length);
    yield Buffer.concat([line, Buffer.alloc(padded(line.length) - line.length)]);
  }
  yield Buffer.alloc(2 * tarBlock);
}

/** Builds a ustar header (POSIX.1-2017, pax). Sizes of 8 GiB or more use GNU tar's base-256 encoding. */
function tarHeader(name: string, bytes: number): Buffer {
  const header = Buffer.alloc(tarBlock);
  const octal = (value: number, at: number, digits: number): void => {
    header.write(value.toString(8).padStart(digits, '0'), at, 'latin1');
  };
  header.write(name, 0, 'latin1');
  octal(0o600, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  if (bytes < 8 ** 11) octal(bytes, 124, 11);
  else {
    header[124] = 0x80;
    header.writeBigUInt64BE(BigInt(bytes), 128);
  }
  octal(0, 136, 11);
  header.fill(' ', 148, 156);
  header.write('0', 156, 'latin1');
  header.write('ustar\0' + '00', 257, 'latin1');
  octal(
    header.reduce((sum, byte) => sum + byte, 0),
    148,
    6,
  );
  header[154] = 0;
  return header;
}

/** Encodes data as gzip (RFC 1952) with uncompressed blocks. */
async function* stored(data: AsyncIterable<Uint8Array>, total: number): AsyncGenerator<Uint8Array> {
  yield gzipHead;
  let sum = 0;
  let left = total;
  let waiting: Uint8Array[] = [];
  let held = 0;
  const block = (): Buffer => {
    const body = Buffer.concat(waiting);
    const now = body.subarray(0, storedBytesMax);
    waiting = now.length === body.length ? [] : [body.subarray(now.length)];
    held -= now.length;
    left -= now.length;
    sum = crc32(now, sum);
    const head = Buffer.alloc(5);
    head[0] = left === 0 ? 1 : 0;
    head.writeUInt16LE(now.length, 1);
    head.writeUInt16LE(~now.length & 0xffff, 3);
    return Buffer.concat([head, now]);
  };
  for await (const piece of data) {
    waiting.push(piece);
    held += piece.length;
    while (held >= storedBytesMax) yield block();
  }
  if (held > 0) yield block();
  const end = Buffer.alloc(8);
  end.writeUInt32LE(sum, 0);
  end.writeUInt32LE(total % 2 ** 32, 4);
  yield end;
}

/**
 * Yields the snapshot file from an archive, or the input unchanged if it is not gzip. Throws `invalid-input` if the
 * archive is corrupt or has no snapshot.
 */
export async function* unarchived(data: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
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
  if (start[0] === gzipHead[0] && start[1] === gzipHead[1]) yield* fileIn(unzipped(whole));
  else yield* whole;
}

async function* unzipped(data: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const from = Readable.from(data);
  const gunzip = createGunzip();
  from.on('error', (error) => gunzip.destroy(error));
  try {
    const pieces: AsyncIterable<Buffer> = from.pipe(gunzip);
    let bytes = 0;
    for await (const piece of pieces) {
      bytes += piece.length;
      if (bytes > archiveRatioMax * gunzip.bytesWritten + archiveGrowthBytesMax)
        throw new LockstepError('invalid-input', 'the archive expands too much to be a snapshot');
      yield piece;
    }
  } catch (cause) {
    if (cause instanceof LockstepError) throw cause;
    const isCut = cause instanceof Error && 'code' in cause && cause.code === 'Z_BUF_ERROR';
    const why = isCut ? 'the file is truncated' : 'the file is corrupt: its archive cannot be decompressed';
    throw new LockstepError('invalid-input', why, { cause });
  } finally {
    from.destroy();
  }
}

async function* fileIn(tar: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  let entry: { readonly isFile: boolean; bytes: number; padding: number } | undefined;
  let isFound = false;
  for await (const piece of tar) {
    rest = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    for (;;) {
      if (entry === undefined) {
        if (rest.length < tarBlock) break;
        const header = rest.subarray(0, tarBlock);
        rest = rest.subarray(tarBlock);
        if (header[0] === 0) continue;
        entry = entryOf(header);
        isFound ||= entry.isFile;
      }
      const now = rest.subarray(0, entry.bytes);
      if (entry.isFile && now.length > 0) yield now;
      entry.bytes -= now.length;
      const skipped = entry.bytes > 0 ? 0 : Math.min(entry.padding, rest.length - now.length);
      entry.padding -= skipped;
      rest = rest.subarray(now.length + skipped);
      if (entry.bytes > 0 || entry.padding > 0) break;
      entry = undefined;
    }
  }
  if (!isFound) throw noSnapshot();
}

function entryOf(header: Buffer): { readonly isFile: boolean; bytes: number; padding: number } {
  const name = header.toString('latin1', 0, 100).replace(/\0.*$/s, '');
  const bytes =
    header[124] === 0x80
      ? Number(header.readBigUInt64BE(128))
      : Number.parseInt(header.toString('latin1', 124, 135), 8);
  const isFile = name === fileName;
  if (!Number.isSafeInteger(bytes) || bytes < 0 || (!isFile && bytes > besideBytesMax)) throw noSnapshot();
  return { isFile, bytes, padding: padded(bytes) - bytes };
}

function noSnapshot(): LockstepError {
  return new LockstepError('invalid-input', `the archive has no ${fileName}: it is not a Lockstep snapshot`);
}
