import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import { getRootCauseMessage, isLevelDbCorruption } from '@lockstep/core/log/leveldb-error';
import { scanLevelDb } from '@lockstep/core/log/scan-leveldb';
import { replaceFileDurably, syncPath } from '@lockstep/core/log/sync-path';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { Level } from 'level';
import {
  levelDbBlockCacheBytes,
  discardedWriteAheadLogsMax,
  levelDbTableFileBytes,
  levelDbWriteBufferBytes,
} from './limits.ts';
import { checkTablesAfterCrash } from './table-check.ts';
import { digestBytes } from './state-record-hasher.ts';
import {
  appliedIndexStorageKey,
  sealConfigStorageKey,
  stateDigestStorageKey,
  stateIdentityStorageKey,
  installedSnapshotStorageKey,
  lastRestoreStorageKey,
} from './state-key.ts';
import {
  appliedIndexRecordCodec,
  type SealConfigRecord,
  sealConfigRecordCodec,
  digestRecordCodec,
  identityRecordCodec,
  installedSnapshotRecordCodec,
  type LastRestoreRecord,
  lastRestoreRecordCodec,
} from './state-records.ts';

// Layout of the state directory:
// - current: pointer file with the name of the active database
// - state-<n>/: a LevelDB database; inactive ones are left over from a crash or snapshot install
// - damaged: corruption marker, present until the state is replaced
// - set-aside/: the quarantined corrupt database
// - closed: clean shutdown marker, which lets the next open skip verifying table files
// - unchecked: the table files that have not been verified since a crash; see table-check.ts

export type StateDatabase = Level<string, Uint8Array>;

/** Unencrypted metadata stored in the state database. */
export interface StateMetadata {
  readonly applied: LogIndex;
  readonly control: SealConfigRecord | undefined;
  readonly installed: SnapshotMeta | undefined;
  readonly restored: LastRestoreRecord | undefined;
  /** State digest at the applied index, if known. */
  readonly digest: Uint8Array | undefined;
}

export interface OpenedDatabase {
  readonly number: number;
  readonly database: StateDatabase;
  readonly metadata: StateMetadata;
}

interface DatabaseSharing {
  /** Whether other threads of this process may open the database too. */
  readonly isShared?: boolean;
}

const stateFormat = 1;
const pointerName = 'current';
const closedName = 'closed';

export function getDatabaseDirectory(directory: string, number: number): string {
  return join(directory, `state-${number}`);
}

/**
 * Opens the active database, or creates the first one. Unsynced writes may have been lost, in which case the applied
 * index is lower.
 *
 * @throws {LockstepError} A corruption error if verification fails, or `failed-precondition` if the database belongs to
 * another cluster.
 */
export async function openCurrentDatabase(directory: string, clusterId: string): Promise<OpenedDatabase> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const number = (await readPointer(directory)) ?? (await createFirstPointer(directory));
  await removeStaleDatabases(directory, number);
  const path = getDatabaseDirectory(directory, number);
  const wasClosed = await consumeCleanShutdownMarker(directory);
  const { tables } = await scanLevelDb(path, { gapBetweenLogs: 'accept', tables: 'skip' });
  if (!wasClosed) await checkTablesAfterCrash(path, tables);
  await quarantineLogsAfterGap(path);
  const database = await openDatabase(path, { isShared: true });
  try {
    const metadata =
      (await readStateMetadata(database, clusterId)) ??
      (await initializeDatabase(database, { number, path, clusterId }));
    return { number, database, metadata };
  } catch (error) {
    await database.close();
    throw error;
  }
}

/**
 * Verifies the whole database of a stopped node and returns its metadata. Throws the same errors as
 * `openCurrentDatabase`, and makes only changes that a normal start would make.
 */
export async function inspectCurrentDatabase(directory: string, clusterId: string): Promise<StateMetadata> {
  const number = await readPointer(directory);
  if (number === undefined) throw new LockstepError('corrupt', `state: no database found in ${directory}`);
  const path = getDatabaseDirectory(directory, number);
  await scanLevelDb(path, { gapBetweenLogs: 'accept', tables: 'check' });
  await quarantineLogsAfterGap(path);
  const database = await openDatabase(path);
  try {
    const metadata = await readStateMetadata(database, clusterId);
    if (metadata === undefined) throw new LockstepError('corrupt', `state: the database in ${path} is empty`);
    return metadata;
  } finally {
    await database.close();
  }
}

/**
 * Returns the disk space of the largest database in the state directory, in bytes. While the state is being replaced,
 * that is the best estimate of its size.
 */
export async function measureStateBytes(directory: string): Promise<number> {
  const paths = (await listDatabaseNumbers(directory)).map((number) => getDatabaseDirectory(directory, number));
  let largest = 0;
  for (const path of [...paths, quarantineDirectory(directory)]) {
    let bytes = 0;
    // LevelDB deletes files at any time. One call at a time leaves the thread pool free for the log's writes.
    for (const name of await readdir(path).catch(() => []))
      bytes += (await stat(join(path, name)).catch(() => undefined))?.size ?? 0;
    largest = Math.max(largest, bytes);
  }
  return largest;
}

/** Makes database `number` the active one by atomically and durably replacing the pointer file. */
export async function setCurrentDatabase(directory: string, number: number): Promise<void> {
  await replaceFileDurably(join(directory, pointerName), `state-${number}\n`);
}

export async function openDatabase(path: string, { isShared = false }: DatabaseSharing = {}): Promise<StateDatabase> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  const database: StateDatabase = new Level(path, {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    // Disable compression, because encrypted values do not compress.
    compression: false,
    writeBufferSize: levelDbWriteBufferBytes,
    cacheSize: levelDbBlockCacheBytes,
    maxFileSize: levelDbTableFileBytes,
    multithreading: isShared,
  });
  try {
    await database.open();
  } catch (cause) {
    const code = isLevelDbCorruption(cause) ? 'corrupt' : 'failed-precondition';
    const reason = getRootCauseMessage(cause);
    throw new LockstepError(code, `state: the database in ${path} can't be opened: ${reason}`, { cause });
  }
  return database;
}

/** Reads and validates the state's metadata. Returns undefined if the database is empty. */
export async function readStateMetadata(
  database: StateDatabase,
  clusterId: string,
  snapshot?: ReturnType<StateDatabase['snapshot']>,
): Promise<StateMetadata | undefined> {
  const keys = [
    stateIdentityStorageKey,
    appliedIndexStorageKey,
    sealConfigStorageKey,
    installedSnapshotStorageKey,
    lastRestoreStorageKey,
    stateDigestStorageKey,
  ];
  const [identity, applied, control, installed, restored, digest] = await database.getMany(keys, { snapshot });
  if (identity === undefined || applied === undefined) {
    const [anyKey] = await database.keys({ limit: 1 }).all();
    if (anyKey === undefined) return undefined;
    throw new LockstepError('corrupt', 'state: its identity or its applied index is missing');
  }
  const stored = identityRecordCodec.decode(identity);
  if (stored.format !== stateFormat)
    throw new LockstepError(
      'failed-precondition',
      `state: unsupported format ${stored.format}, expected ${stateFormat}`,
    );
  if (stored.clusterId !== clusterId)
    throw new LockstepError('failed-precondition', `state: belongs to cluster ${stored.clusterId}, not ${clusterId}`);
  const index = appliedIndexRecordCodec.decode(applied);
  return {
    applied: index,
    control: control === undefined ? undefined : sealConfigRecordCodec.decode(control),
    installed: installed === undefined ? undefined : installedSnapshotRecordCodec.decode(installed),
    restored: restored === undefined ? undefined : lastRestoreRecordCodec.decode(restored),
    digest: decodeStateDigestIfCurrent(digest, index),
  };
}

/** Decodes the stored state digest. Returns undefined if it is stale, that is, not written at log index `applied`. */
export function decodeStateDigestIfCurrent(record: Uint8Array | undefined, applied: LogIndex): Uint8Array | undefined {
  const found = record === undefined ? undefined : digestRecordCodec.decode(record);
  return found?.index === applied ? found.digest : undefined;
}

/** Writes and syncs the state's metadata. */
export async function writeStateMetadata(
  database: StateDatabase,
  clusterId: string,
  metadata: StateMetadata,
): Promise<void> {
  const batch = database.batch();
  batch.put(stateIdentityStorageKey, identityRecordCodec.encode({ format: stateFormat, clusterId }));
  batch.put(appliedIndexStorageKey, appliedIndexRecordCodec.encode(metadata.applied));
  if (metadata.control !== undefined) batch.put(sealConfigStorageKey, sealConfigRecordCodec.encode(metadata.control));
  if (metadata.installed !== undefined)
    batch.put(installedSnapshotStorageKey, installedSnapshotRecordCodec.encode(metadata.installed));
  if (metadata.restored !== undefined)
    batch.put(lastRestoreStorageKey, lastRestoreRecordCodec.encode(metadata.restored));
  if (metadata.digest !== undefined)
    batch.put(stateDigestStorageKey, digestRecordCodec.encode({ digest: metadata.digest, index: metadata.applied }));
  await batch.write({ sync: true });
}

/**
 * Syncs all of LevelDB's write-ahead log files. A synced write flushes only the current file. Just after a rotation,
 * the previous file may still hold unsynced data.
 */
export async function syncWriteAheadLogFiles(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    if (!name.endsWith('.log')) continue;
    try {
      await syncPath(join(path, name));
    } catch (cause) {
      // A missing log file is fine: LevelDB deletes one only after syncing its contents to a table file.
      if (!isMissingFileError(cause)) throw cause;
    }
  }
  await syncPath(path);
}

/** Records that the database was closed cleanly. */
export async function markCleanShutdown(directory: string): Promise<void> {
  const file = await open(join(directory, closedName), 'w', 0o600);
  await file.close();
}

/** Durably removes the clean shutdown marker and returns whether it existed. */
async function consumeCleanShutdownMarker(directory: string): Promise<boolean> {
  try {
    await rm(join(directory, closedName));
  } catch (cause) {
    if (isMissingFileError(cause)) return false;
    throw cause;
  }
  await syncPath(directory);
  return true;
}

/** Syncs every file of a closed database, its directory and the parent directory. */
export async function syncDatabase(path: string): Promise<void> {
  for (const name of await readdir(path)) await syncPath(join(path, name));
  await syncPath(path);
  await syncPath(dirname(path));
}

/** Returns the metadata of a state with no applied entries. */
function createEmptyMetadata(): StateMetadata {
  const digest = Buffer.alloc(digestBytes);
  return { applied: LogIndex(0), control: undefined, installed: undefined, restored: undefined, digest };
}

/**
 * Moves a corrupt database aside and creates an empty one, to be replaced by a peer's snapshot. Requires an intact Raft
 * log and at least one peer.
 */
export async function resetStateDatabase(directory: string, clusterId: string): Promise<OpenedDatabase> {
  const found = await listDatabaseNumbers(directory);
  const number = Math.max(0, ...found) + 1;
  for (const old of found) {
    await rm(quarantineDirectory(directory), { recursive: true, force: true });
    await rename(getDatabaseDirectory(directory, old), quarantineDirectory(directory));
  }
  const path = getDatabaseDirectory(directory, number);
  const database = await openDatabase(path, { isShared: true });
  try {
    const metadata = createEmptyMetadata();
    await writeStateMetadata(database, clusterId, metadata);
    await syncWriteAheadLogFiles(path);
    await setCurrentDatabase(directory, number);
    return { number, database, metadata };
  } catch (error) {
    await database.close();
    throw error;
  }
}

/** Deletes the corrupt database that `resetStateDatabase` moved aside, if any. */
export async function removeCorruptDatabaseCopy(directory: string): Promise<void> {
  await rm(quarantineDirectory(directory), { recursive: true, force: true });
}

function quarantineDirectory(directory: string): string {
  return join(directory, 'set-aside');
}

async function initializeDatabase(
  database: StateDatabase,
  location: { readonly number: number; readonly path: string; readonly clusterId: string },
): Promise<StateMetadata> {
  // Only the node's first database may be empty. Every later one is filled from a snapshot or initialized before it is
  // activated, so an empty one indicates corruption.
  if (location.number !== 1)
    throw new LockstepError('corrupt', `state: the database in ${location.path} is empty, though it was installed`);
  const metadata = createEmptyMetadata();
  await writeStateMetadata(database, location.clusterId, metadata);
  await syncWriteAheadLogFiles(location.path);
  return metadata;
}

/**
 * Renames the LevelDB log files that follow a gap in sequence numbers, so that they are not replayed. A crash causes
 * such a gap by losing the unsynced end of one file. Nothing after the gap was synced, so dropping it yields a
 * consistent earlier state.
 */
async function quarantineLogsAfterGap(path: string): Promise<void> {
  for (let attempt = 0; attempt <= discardedWriteAheadLogsMax; attempt++) {
    try {
      await scanLevelDb(path, { gapBetweenLogs: 'refuse', tables: 'skip' });
      return;
    } catch (cause) {
      // Scan again, this time accepting gaps between log files, to confirm that a gap was the only problem. The scan
      // still throws on corruption within a file.
      await scanLevelDb(path, { gapBetweenLogs: 'accept', tables: 'skip' });
      const logs = (await readdir(path)).filter((name) => /^\d+\.log$/.test(name));
      const newest = logs.toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10)).at(-1);
      if (newest === undefined || attempt === discardedWriteAheadLogsMax) throw cause;
      await rename(join(path, newest), join(path, `${newest}.unsynced`));
      await syncPath(path);
    }
  }
}

async function readPointer(directory: string): Promise<number | undefined> {
  let content: string;
  try {
    content = await readFile(join(directory, pointerName), 'utf8');
  } catch (cause) {
    if (isMissingFileError(cause)) return undefined;
    throw new LockstepError('failed-precondition', `state: ${join(directory, pointerName)} can't be read`, { cause });
  }
  const number = Number(/^state-([1-9]\d{0,14})\n$/.exec(content)?.[1]);
  if (!Number.isSafeInteger(number))
    throw new LockstepError('corrupt', `state: ${join(directory, pointerName)} names no database`);
  return number;
}

async function createFirstPointer(directory: string): Promise<number> {
  const found = await listDatabaseNumbers(directory);
  // The `current` file is written before the first database is created, so a database without it indicates corruption.
  if (found.length > 0)
    throw new LockstepError('corrupt', `state: ${directory} holds a database but no file ${pointerName}`);
  await setCurrentDatabase(directory, 1);
  await syncPath(dirname(directory));
  return 1;
}

async function removeStaleDatabases(directory: string, current: number): Promise<void> {
  for (const number of await listDatabaseNumbers(directory)) {
    if (number !== current) await rm(getDatabaseDirectory(directory, number), { recursive: true, force: true });
  }
}

async function listDatabaseNumbers(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory);
  return names.flatMap((name) => (/^state-[1-9]\d{0,14}$/.test(name) ? [Number(name.slice('state-'.length))] : []));
}
