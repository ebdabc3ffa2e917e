import { mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { syncPath } from '@lockstep/platform/files';
import { replaceFileDurably } from '@lockstep/platform/replace-file';
import { ActiveDatabase, createLostWritesError, readBatchNumber, readSyncedBatchNumber } from './active-database.ts';
import { isCorruptionError, StateDatabase } from './state-database.ts';
import { readStateMetadata, type StateMetadata, writeStateMetadata } from './state-metadata.ts';
import { digestBytes } from './state-record-hasher.ts';

/**
 * Tables that one compaction rewrites: a table of 64 MiB, and the eleven that it overlaps in a level of ten times the
 * size. The binding does not allow smaller tables.
 */
const compactedTableBytesMax = 768 * 1024 * 1024;
/**
 * Values of 2 KiB or more are in blob files. A compaction can rewrite the oldest quarter of those files, which
 * tend to be the largest. We measured two fifths of their bytes.
 */
const compactedBlobRatio = 0.5;

// Layout of the state directory:
// - current: pointer file with the name of the active database, or `none` until the first one is complete
// - state-<n>/: a RocksDB database; inactive ones are left over from a crash or snapshot install
// - damaged: corruption marker, present until the state is replaced
// - set-aside/: the quarantined corrupt database
// - rebuilding, before-rebuild/: see state-rebuild.ts

export interface OpenedDatabase {
  readonly number: number;
  readonly database: ActiveDatabase;
  readonly metadata: StateMetadata;
}

export const pointerName = 'current';
const emptyPointer = 'none\n';

export function getDatabaseDirectory(directory: string, number: number): string {
  return join(directory, `state-${number}`);
}

/**
 * Opens the active database, or creates the first one. Unsynced writes may have been lost, in which case the applied
 * index is lower.
 *
 * @throws {LockstepError} `corrupt` if a file is corrupt or missing, or `failed-precondition` if the database belongs
 * to another cluster or is open in another process.
 */
export async function openCurrentDatabase(directory: string, clusterId: string): Promise<OpenedDatabase> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const number = (await readPointer(directory)) ?? (await createFirstPointer(directory));
  // Check the database first. If a corrupt pointer names another, the active database would look stale.
  if (number !== 'none') await prepareRecovery(getDatabaseDirectory(directory, number));
  await removeStaleDatabases(directory, number);
  if (number === 'none') return createEmptyDatabase(directory, 1, clusterId);
  return openDatabase(directory, number, clusterId);
}

/** Opens a complete database. Throws the same errors as `openCurrentDatabase`. */
export async function openDatabase(directory: string, number: number, clusterId: string): Promise<OpenedDatabase> {
  const database = await ActiveDatabase.open(getDatabaseDirectory(directory, number));
  try {
    return { number, database, metadata: readStateMetadata(database, clusterId) };
  } catch (error) {
    await database.close();
    throw error;
  }
}

/**
 * Verifies the checksums of the whole database of a stopped node and returns its metadata. Throws the same errors as
 * `openCurrentDatabase`, and makes only changes that a normal start would make.
 */
export async function inspectCurrentDatabase(directory: string, clusterId: string): Promise<StateMetadata> {
  const number = (await readPointer(directory)) ?? 'none';
  if (number === 'none') throw new LockstepError('corrupt', `state: no database found in ${directory}`);
  await prepareRecovery(getDatabaseDirectory(directory, number));
  const { database, metadata } = await openDatabase(directory, number, clusterId);
  try {
    await using reader = new StateDatabase(database.path);
    // Reading a record verifies its checksum.
    reader
      .snapshot()
      .scanRecords({ prefix: '', afterKey: '\0' })
      .forEach(() => undefined);
    return metadata;
  } finally {
    await database.close();
  }
}

/** Disk space in bytes. */
export interface StateSize {
  readonly bytes: number;
  /** Estimated temporary space of the largest compaction. RocksDB deletes its inputs only when it has ended. */
  readonly compactionBytes: number;
}

/**
 * Measures the largest database in the state directory. While the state is being replaced, that is the best estimate of
 * its size.
 *
 * @param blobGarbageBytes - Size of the deleted values in blob files, which a compaction does not copy.
 */
export async function measureState(directory: string, blobGarbageBytes = 0): Promise<StateSize> {
  const paths = (await listDatabaseNumbers(directory)).map((number) => getDatabaseDirectory(directory, number));
  let largest: StateSize = { bytes: 0, compactionBytes: 0 };
  for (const path of [...paths, quarantineDirectory(directory)]) {
    let bytes = 0;
    let tableBytes = 0;
    let blobBytes = 0;
    // RocksDB deletes files at any time. One call at a time leaves the thread pool free for the log's writes.
    for (const name of await readdir(path).catch(() => [])) {
      const size = (await stat(join(path, name)).catch(() => undefined))?.size ?? 0;
      bytes += size;
      if (name.endsWith('.sst')) tableBytes += size;
      if (name.endsWith('.blob')) blobBytes += size;
    }
    const copiedBlobBytes = Math.ceil(Math.max(0, blobBytes - blobGarbageBytes) * compactedBlobRatio);
    const compactionBytes = Math.min(tableBytes, compactedTableBytesMax) + copiedBlobBytes;
    if (bytes > largest.bytes) largest = { bytes, compactionBytes };
  }
  return largest;
}

/** Makes database `number` the active one by atomically and durably replacing the pointer file. */
export async function setCurrentDatabase(directory: string, number: number): Promise<void> {
  await replaceFileDurably(join(directory, pointerName), `state-${number}\n`);
}

/**
 * Moves a corrupt database aside and creates an empty one, to be replaced by a peer's snapshot. Requires an intact Raft
 * log and at least one peer.
 */
export async function resetStateDatabase(directory: string, clusterId: string): Promise<OpenedDatabase> {
  const found = await listDatabaseNumbers(directory);
  for (const old of found) {
    await rm(quarantineDirectory(directory), { recursive: true, force: true });
    await rename(getDatabaseDirectory(directory, old), quarantineDirectory(directory));
  }
  return createEmptyDatabase(directory, Math.max(0, ...found) + 1, clusterId);
}

/** Deletes a database that is no longer active, and any corrupt one that `resetStateDatabase` moved aside. */
export async function removeReplacedDatabase(directory: string, database: ActiveDatabase): Promise<void> {
  await database.close('destroy');
  await rm(database.path, { recursive: true, force: true });
  await rm(quarantineDirectory(directory), { recursive: true, force: true });
}

function quarantineDirectory(directory: string): string {
  return join(directory, 'set-aside');
}

/** Creates a database with no applied entries, and makes it the active one once it is durable. */
export async function createEmptyDatabase(
  directory: string,
  number: number,
  clusterId: string,
): Promise<OpenedDatabase> {
  const path = getDatabaseDirectory(directory, number);
  await mkdir(path, { mode: 0o700 });
  await using database = new StateDatabase(path);
  const digest = Buffer.alloc(digestBytes);
  const metadata = { applied: LogIndex(0), control: undefined, installed: undefined, restored: undefined, digest };
  await writeStateMetadata(database, clusterId, metadata);
  await database.sync();
  await syncPath(directory);
  await setCurrentDatabase(directory, number);
  return await openDatabase(directory, number, clusterId);
}

/**
 * Checks that a database has all its synced batches. Opening it for writing would delete the files that a corrupt
 * manifest omits.
 *
 * If a crash has lost the unsynced end of a write-ahead log, renames the logs that follow it, so that RocksDB does not
 * replay them. Nothing in them was synced, so the result is an earlier state.
 */
async function prepareRecovery(path: string): Promise<void> {
  const names = await readdir(path).catch((error: unknown) => (isMissingFileError(error) ? [] : Promise.reject(error)));
  // CURRENT names the manifest. Without either, RocksDB would create a new database or hide the cause of its failure.
  const manifest = names.some((name) => name === 'CURRENT') ? await readFile(join(path, 'CURRENT'), 'utf8') : undefined;
  if (!names.some((name) => name === manifest?.trim()))
    throw new LockstepError('corrupt', `state: ${join(path, 'CURRENT')} is missing or names no manifest`);
  const logs = names.filter((name) => /^\d+\.log$/.test(name));
  logs.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  let last = await readLastBatchNumber(path);
  while (last === undefined && logs.length > 1) {
    const newest = logs.pop() ?? '';
    await rename(join(path, newest), join(path, `unsynced-${newest}`));
    await syncPath(path);
    last = await readLastBatchNumber(path);
  }
  if (last === undefined || last < (await readSyncedBatchNumber(path))) throw createLostWritesError(path);
}

async function readLastBatchNumber(path: string): Promise<number | undefined> {
  try {
    await using database = new StateDatabase(path, 'read-only');
    return await readBatchNumber(database);
  } catch (cause) {
    if (isCorruptionError(cause)) throw cause;
    // The binding reports every I/O error of a read-only open as "does not exist".
    throw new LockstepError(
      'failed-precondition',
      `state: the files in ${path} can't be read; check the disk and their owner`,
      { cause },
    );
  }
}

async function readPointer(directory: string): Promise<number | 'none' | undefined> {
  let content: string;
  try {
    content = await readFile(join(directory, pointerName), 'utf8');
  } catch (cause) {
    if (isMissingFileError(cause)) return undefined;
    throw new LockstepError('failed-precondition', `state: ${join(directory, pointerName)} can't be read`, { cause });
  }
  if (content === emptyPointer) return 'none';
  const number = Number(/^state-([1-9]\d{0,14})\n$/.exec(content)?.[1]);
  if (!Number.isSafeInteger(number))
    throw new LockstepError('corrupt', `state: ${join(directory, pointerName)} names no database`);
  return number;
}

async function createFirstPointer(directory: string): Promise<'none'> {
  const found = await listDatabaseNumbers(directory);
  // The `current` file is written before the first database is created, so a database without it indicates corruption.
  if (found.length > 0)
    throw new LockstepError('corrupt', `state: ${directory} holds a database but no file ${pointerName}`);
  await replaceFileDurably(join(directory, pointerName), emptyPointer);
  await syncPath(dirname(directory));
  return 'none';
}

async function removeStaleDatabases(directory: string, current: number | 'none'): Promise<void> {
  for (const number of await listDatabaseNumbers(directory)) {
    if (number !== current) await rm(getDatabaseDirectory(directory, number), { recursive: true, force: true });
  }
}

export async function listDatabaseNumbers(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory);
  return names.flatMap((name) => (/^state-[1-9]\d{0,14}$/.test(name) ? [Number(name.slice('state-'.length))] : []));
}
