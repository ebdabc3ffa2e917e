import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { crc32c, unmaskCrc } from './crc32c.ts';
import { listLiveTables } from './leveldb-manifest.ts';
import { scanLevelDbTable } from './scan-table.ts';

/** Maximum size of a LevelDB write-ahead log file that the integrity check loads into memory. */
const writeAheadLogBytesMax = 256 * 1024 * 1024;

/**
 * Verifies the write-ahead logs, the manifest and the tables of a closed LevelDB database. LevelDB itself may skip
 * corrupt data, return it or abort the process.
 *
 * A crash can tear the end of a file, or lose the unsynced end of a write-ahead log that another one follows. Both are
 * accepted, so the caller must verify that no synced write is missing. A directory without a database is accepted too.
 *
 * @throws {LockstepError} If a file is corrupt; the message names the file.
 */
export async function scanLevelDb(directory: string): Promise<void> {
  const names = await listFiles(directory);
  for (const name of names.filter((name) => /^\d+\.log$/.test(name))) await scanFile(join(directory, name), 'batches');
  const current = await readCurrentManifestName(directory, names);
  for (const name of names.filter((name) => /^MANIFEST-\d+$/.test(name))) {
    const edits = await scanFile(join(directory, name), 'manifest');
    if (name !== current) continue;
    for (const [number, bytes] of listLiveTables(join(directory, name), edits))
      await scanLevelDbTable(join(directory, `${String(number).padStart(6, '0')}.ldb`), bytes);
  }
}

/**
 * Returns the manifest name in LevelDB's CURRENT file. The file is replaced atomically, so it must always name an
 * existing manifest.
 */
async function readCurrentManifestName(directory: string, names: readonly string[]): Promise<string | undefined> {
  const file = join(directory, 'CURRENT');
  try {
    const name = /^(MANIFEST-\d+)\n$/.exec(await readFile(file, 'utf8'))?.[1];
    if (name === undefined) throw new LockstepError('corrupt', `${file} is corrupt: it names no manifest`);
    if (!names.includes(name))
      throw new LockstepError('corrupt', `${join(directory, name)} is gone, which ${file} names`);
    return name;
  } catch (cause) {
    if (isMissingFileError(cause)) return undefined;
    throw cause;
  }
}

/*
 * LevelDB's log format (doc/log_format.md): blocks of 32 KiB, filled with fragments of records.
 *   fragment := masked crc32c of type and payload:u32 length:u16 type:u8 payload
 *   type: 1 full, 2 first, 3 middle, 4 last
 * A block's last six bytes or fewer stay zero. A payload of a write-ahead log begins: sequence:u64 operations:u32.
 */
const blockBytes = 32 * 1024;
const headerBytes = 7;
const batchHeaderBytes = 12;
const full = 1;
const first = 2;
const last = 4;

type FileKind = 'batches' | 'manifest';

/** Verifies a file. If it is a manifest, returns its records, each of which describes a change to the set of tables. */
async function scanFile(file: string, kind: FileKind): Promise<readonly Uint8Array[]> {
  const { size } = await stat(file);
  if (size > writeAheadLogBytesMax) {
    throw new LockstepError('corrupt', `${file} is ${size} bytes, at most ${writeAheadLogBytesMax} are expected`);
  }
  return scanBytes(file, await readFile(file), kind);
}

function scanBytes(file: string, bytes: Buffer, kind: FileKind): readonly Uint8Array[] {
  let nextSequence: number | undefined;
  /** The record being assembled, whose last fragment has not been read yet. */
  let open: PartialRecord | undefined;
  const edits: Uint8Array[] = [];
  let at = 0;
  while (at < bytes.length) {
    const left = blockBytes - (at % blockBytes);
    if (left < headerBytes) {
      at += left;
      continue;
    }
    const fragment = readFragment(bytes, at);
    if (fragment === undefined || fragment.type <= first !== (open === undefined)) {
      throwIfLaterWrite(file, bytes, { from: open?.at ?? at, badAt: at, kind, above: nextSequence });
      return edits;
    }
    open ??= { at, fragments: [] };
    open.fragments.push(bytes.subarray(fragment.payload, fragment.end));
    if (fragment.type === full || fragment.type === last) {
      if (kind === 'manifest') {
        edits.push(Buffer.concat(open.fragments));
      } else {
        const batch = parseBatchHeader(file, open);
        if (nextSequence !== undefined && batch.sequence !== nextSequence) {
          throw createScanError(file, open.at, `found sequence number ${batch.sequence}, expected ${nextSequence}`);
        }
        nextSequence = batch.sequence + batch.operations;
      }
      open = undefined;
    }
    at = fragment.end;
  }
  return edits;
}

interface PartialRecord {
  readonly at: number;
  /** The payload fragments read so far. */
  readonly fragments: Uint8Array[];
}

function parseBatchHeader(
  file: string,
  record: PartialRecord,
): { readonly sequence: number; readonly operations: number } {
  // Join the first fragments to read the write batch's header. The header may span two blocks, and the first fragment
  // may be empty.
  const header = Buffer.concat(record.fragments.slice(0, 2));
  if (header.length < batchHeaderBytes) throw createScanError(file, record.at, 'record is too short for a write batch');
  return { sequence: Number(header.readBigUInt64LE(0)), operations: header.readUInt32LE(8) };
}

interface Fragment {
  readonly type: number;
  readonly payload: number;
  readonly end: number;
}

function readFragment(bytes: Buffer, at: number): Fragment | undefined {
  const left = blockBytes - (at % blockBytes);
  if (left < headerBytes || bytes.length - at < headerBytes) return undefined;
  const length = bytes.readUInt16LE(at + 4);
  const type = bytes.readUInt8(at + 6);
  const end = at + headerBytes + length;
  if (type < full || type > last || headerBytes + length > left || end > bytes.length) return undefined;
  if (crc32c(bytes, at + 6, end) !== unmaskCrc(bytes.readUInt32LE(at))) return undefined;
  return { type, payload: at + headerBytes, end };
}

/**
 * Throws if another write starts after an unreadable record fragment. A crash can tear only the last write, so a later
 * write means that the file is corrupt.
 *
 * Fragments that continue a record do not count as a later write. The pages of one large write can reach the disk in
 * any order.
 */
function throwIfLaterWrite(
  file: string,
  bytes: Buffer,
  bad: { readonly from: number; readonly badAt: number; readonly kind: FileKind; readonly above: number | undefined },
): void {
  for (let at = bad.badAt + 1; at + headerBytes < bytes.length; at++) {
    const type = bytes[at + 6];
    if ((type !== full && type !== first) || !isPossibleWriteStart(bytes, at, bad)) continue;
    const fragment = readFragment(bytes, at);
    if (fragment === undefined || fragment.end === fragment.payload) continue;
    throw createScanError(file, bad.from, `the record there can't be read, but another write begins at ${at}`);
  }
}

/** Cheaply rules out offsets that cannot start a write, to avoid computing a checksum at every byte. */
function isPossibleWriteStart(
  bytes: Buffer,
  at: number,
  bad: { readonly kind: FileKind; readonly above: number | undefined },
): boolean {
  if (bad.kind === 'manifest') return true;
  const payload = at + headerBytes;
  if (payload + batchHeaderBytes > bytes.length) return false;
  // A write starts with a sequence number, which is below 2^56 and higher than the previous one in the file.
  if (bytes[payload + 7] !== 0) return false;
  return Number(bytes.readBigUInt64LE(payload)) >= (bad.above ?? 0);
}

function createScanError(file: string, offset: number, detail: string): LockstepError {
  return new LockstepError('corrupt', `${file} is corrupt at offset ${offset}: ${detail}`);
}

async function listFiles(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (cause) {
    if (isMissingFileError(cause)) return [];
    throw new LockstepError('failed-precondition', `directory ${directory} can't be read`, { cause });
  }
}
