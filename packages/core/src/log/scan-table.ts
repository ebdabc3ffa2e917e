import { readFile } from 'node:fs/promises';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { crc32c, unmaskCrc } from './crc32c.ts';
import { LevelDbFieldReader } from './leveldb-manifest.ts';

/** Maximum size of a LevelDB table file that the integrity check loads into memory. Valid tables are much smaller. */
const levelDbTableBytesMax = 256 * 1024 * 1024;

/*
 * LevelDB's tables (doc/table_format.md):
 *   table := block* footer(48)        block := contents type:u8 masked crc32c of contents and type:u32
 *   footer := handle of the index of meta blocks, handle of the index, padding to 40 bytes, magic:u64
 *   handle := offset:varint size:varint, of the contents
 *   an index's contents := entry* restarts:u32* count:u32
 *   entry := shared:varint unshared:varint length:varint key value
 */
const footerBytes = 48;
const handlesBytes = 40;
const magicLow = 0x8b80_fb57;
const magicHigh = 0xdb47_7524;
const uncompressed = 0;
/** Key prefix of filter blocks, which contain no key-value entries. */
const filterPrefix = 'filter.';

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/**
 * Reads a LevelDB table file and throws if it is not `size` bytes long or a block's checksum is wrong. LevelDB does not
 * verify the blocks that it reads, and a corrupt one can abort the process.
 */
export async function scanLevelDbTable(file: string, size: number): Promise<void> {
  verifyLevelDbTable(file, await readTable(file), size);
}

/** Verifies the size, footer and block checksums of a table that is already in memory. */
export function verifyLevelDbTable(file: string, bytes: Buffer, size: number): void {
  if (bytes.length !== size)
    throw createTableError(file, `it has ${bytes.length} bytes, not the ${size} that were written`);
  if (size > levelDbTableBytesMax)
    throw createTableError(file, `it has ${size} bytes, at most ${levelDbTableBytesMax} are expected`);
  if (size < footerBytes) throw createTableError(file, 'it is too short');
  const footer = bytes.subarray(size - footerBytes);
  if (footer.readUInt32LE(handlesBytes) !== magicLow || footer.readUInt32LE(handlesBytes + 4) !== magicHigh) {
    throw createTableError(file, 'its footer has an invalid magic number');
  }
  const handles = new LevelDbFieldReader(file, footer.subarray(0, handlesBytes));
  const metaIndex = readHandle(handles);
  const index = readHandle(handles);
  for (const root of [metaIndex, index]) {
    for (const { key, handle } of readIndexEntries(file, readBlock(file, bytes, root))) {
      readBlock(file, bytes, handle);
      if (root === metaIndex && !key.startsWith(filterPrefix))
        throw createTableError(file, `it has an unknown block ${key}`);
    }
  }
}

async function readTable(file: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (cause) {
    if (isMissingFileError(cause)) throw createTableError(file, 'it is missing');
    throw cause;
  }
}

function readHandle(fields: LevelDbFieldReader): BlockHandle {
  return { offset: fields.varint(), size: fields.varint() };
}

/** Verifies a block's checksum and returns its contents. */
function readBlock(file: string, bytes: Buffer, { offset, size }: BlockHandle): Buffer {
  const end = offset + size + 1;
  if (end + 4 > bytes.length)
    throw createTableError(file, `block of ${size} bytes at offset ${offset} is out of bounds`);
  if (crc32c(bytes, offset, end) !== unmaskCrc(bytes.readUInt32LE(end))) {
    throw new LockstepError('corrupt', `${file} is corrupt at offset ${offset}: block checksum mismatch`);
  }
  if (bytes[offset + size] !== uncompressed)
    throw createTableError(file, `block at offset ${offset} is unexpectedly compressed`);
  return bytes.subarray(offset, offset + size);
}

function* readIndexEntries(
  file: string,
  contents: Buffer,
): Generator<{ readonly key: string; readonly handle: BlockHandle }> {
  const restarts = contents.length < 4 ? -1 : contents.length - 4 * (contents.readUInt32LE(contents.length - 4) + 1);
  if (restarts < 0) throw createTableError(file, 'an index block is truncated');
  const fields = new LevelDbFieldReader(file, contents.subarray(0, restarts));
  while (!fields.isAtEnd) {
    fields.varint();
    const unshared = fields.varint();
    const length = fields.varint();
    const keyAt = fields.at;
    fields.skip(unshared);
    const valueAt = fields.at;
    fields.skip(length);
    const key = contents.toString('latin1', keyAt, keyAt + unshared);
    yield { key, handle: readHandle(new LevelDbFieldReader(file, contents, valueAt)) };
  }
}

function createTableError(file: string, detail: string): LockstepError {
  return new LockstepError('corrupt', `${file} is corrupt: ${detail}`);
}
