import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { syncPath } from '@lockstep/platform/files';
import { getOperatingSystem, type OperatingSystem } from '@lockstep/platform/operating-system';
import type { HardState, Membership } from '../raft/types.ts';
import { createDriveCacheFlush, type DriveCacheFlush } from './drive-cache.ts';
import { LevelDbLogStore } from './level-log-store.ts';
import { getRootCauseMessage, isLevelDbCorruption } from './leveldb-error.ts';
import { LevelDbSpaceReclaimer } from './space-reclaimer.ts';
import { logRecordBytesMax, entriesPerLogRecordMax } from './limits.ts';
import { LogDatabase } from './log-database.ts';
import { recoverLog } from './log-recovery.ts';
import {
  createCorruptionError,
  decodeHardState,
  decodeLogMeta,
  encodeHardState,
  encodeLogMeta,
  hardStateStorageKey,
  type LogIdentity,
  type LogMeta,
  logMetadataStorageKey,
} from './log-records.ts';
import type { LogSizeIndex } from './log-sizes.ts';
import type { LogStore, StoredLog } from './log-store.ts';
import { type SyncedLogState, SyncedLogStateFile } from './synced-log-state-file.ts';
import { scanLevelDb } from './scan-leveldb.ts';

/**
 * Size of LevelDB's in-memory write buffer. LevelDB holds up to two such buffers. A large buffer reduces the number of
 * table files written.
 */
export const levelDbWriteBufferBytes: number = 32 * 1024 * 1024;
/** Disk space is reclaimed once deleted log records occupy this many bytes. */
const diskReclaimThresholdBytes = 32 * 1024 * 1024;

export interface LevelLogOptions {
  /** Directory used only by this log. It is created if missing. */
  readonly directory: string;
  /** ID of the cluster that the log must belong to. */
  readonly clusterId: string;
  readonly node: NodeId;
  /**
   * Values used to create a new log if the directory has none. Without this option, a missing log throws
   * `not-initialized`.
   */
  readonly format?: { readonly incarnation: number; readonly membership: Membership };
  /**
   * Called once, at the first failed write or read. The process must exit (code 74) without acknowledging anything
   * more.
   */
  readonly onFatal: (error: Error) => void;
  /** Monotonic clock, in milliseconds. */
  readonly now?: () => number;
  /** Overrides the default storage settings. Used by tests. */
  readonly layout?: LogStorageTuning;
  /** Decides how a write is made durable. Defaults to the system that this process runs on. */
  readonly system?: OperatingSystem;
  /** Called after each synced write with its duration in milliseconds. */
  readonly onSync?: (ms: number) => void;
}

/** Storage tuning options for the log. LevelDB's Bloom filter (10 bits per key) is not configurable. */
export interface LogStorageTuning {
  /** Maximum number of Raft log entries packed into one LevelDB record. */
  readonly recordEntriesMax: number;
  readonly writeBufferBytes: number;
  /** Minimum size of deleted records on disk before their space is reclaimed. */
  readonly reclaimBytesMin: number;
}

export const defaultLogStorageTuning: LogStorageTuning = {
  recordEntriesMax: entriesPerLogRecordMax,
  writeBufferBytes: levelDbWriteBufferBytes,
  reclaimBytesMin: diskReclaimThresholdBytes,
};

export interface OpenedLog {
  readonly stored: StoredLog;
  readonly sizes: LogSizeIndex;
  readonly store: LogStore;
  readonly identity: LogIdentity;
}

/**
 * Opens and validates the Raft log in a directory.
 *
 * The files are scanned first, because LevelDB silently skips unreadable data. Then every entry is verified, and the
 * log must reach the last synced index, which is recorded separately in the MARKER file.
 *
 * @throws {LockstepError} If the log is corrupt; the message gives the location and the remedy.
 * @throws {LockstepError} `failed-precondition` if the log belongs to another node or cluster, or is open in another
 * process.
 */
export async function openLevelLog(options: LevelLogOptions): Promise<OpenedLog> {
  const { directory } = options;
  await mkdir(directory, { recursive: true, mode: 0o700 });
  try {
    return await validateAndOpen(options);
  } catch (error) {
    throw addRecoveryHintIfCorrupt(error, directory);
  }
}

async function validateAndOpen(options: LevelLogOptions): Promise<OpenedLog> {
  const {
    directory,
    onFatal,
    now = () => performance.now(),
    layout = defaultLogStorageTuning,
    onSync = () => undefined,
    system = getOperatingSystem(),
  } = options;
  await scanLevelDb(directory);
  const flushDriveCache = createDriveCacheFlush(directory, system);
  const database = await LogDatabase.open(directory, layout.writeBufferBytes, flushDriveCache);
  let marker: SyncedLogStateFile | undefined;
  try {
    marker = await SyncedLogStateFile.open(directory, flushDriveCache);
    const header = (await readLogHeader(database)) ?? (await formatLog(database, { options, marker }));
    requireLogBelongsToThisNode(header.meta.identity, options);
    const recovered = await recoverLog(database, { ...header, mark: marker?.mark ?? initialMarkerState });
    marker ??= await createInitialMarker(directory, recovered.stored, flushDriveCache);
    const recordSize = { entriesMax: layout.recordEntriesMax, bytesMax: logRecordBytesMax };
    const reclaimer = new LevelDbSpaceReclaimer(database, layout.reclaimBytesMin);
    const parts = { database, recordSize, marker, meta: header.meta, recovered, reclaimer };
    const store = new LevelDbLogStore({ ...parts, onFatal, now, onSync });
    return { stored: recovered.stored, sizes: recovered.sizes, store, identity: header.meta.identity };
  } catch (error) {
    await marker?.close();
    await database.close();
    throw error;
  }
}

/**
 * Adds recovery instructions to a corruption error, and returns other errors unchanged. A node with a corrupt log must
 * rejoin, because it may have lost a vote or an acknowledged entry.
 */
export function addRecoveryHintIfCorrupt(error: unknown, directory: string): unknown {
  const isLevelDbError = !(error instanceof LockstepError) && isLevelDbCorruption(error);
  const found = isLevelDbError
    ? createCorruptionError(`log in ${directory}`, getRootCauseMessage(error), error)
    : error;
  if (!(found instanceof LockstepError) || found.code !== 'corrupt') return found;
  const advice =
    'this node must not vote with it: remove it from the cluster and let it join again, with an empty directory';
  return new LockstepError('corrupt', `${found.message}; ${advice}`, { cause: found });
}

interface LogHeader {
  readonly meta: LogMeta;
  readonly hardState: HardState;
}

const initialMarkerState: SyncedLogState = { term: Term(0), vote: NodeId(0), lastIndex: LogIndex(0) };

/** Reads the log's metadata and hard state. Returns undefined if the database is empty. */
export async function readLogHeader(database: LogDatabase): Promise<LogHeader | undefined> {
  const meta = database.get(logMetadataStorageKey);
  const hardState = database.get(hardStateStorageKey);
  if (meta !== undefined && hardState !== undefined) {
    return { meta: decodeLogMeta(meta), hardState: decodeHardState(hardState) };
  }
  for await (const page of database.scan({ limit: 1 }))
    if (page.length > 0) throw createCorruptionError('log', 'its meta record or its hard state is missing');
  return undefined;
}

async function formatLog(
  database: LogDatabase,
  context: { readonly options: LevelLogOptions; readonly marker: SyncedLogStateFile | undefined },
): Promise<LogHeader> {
  const { directory, clusterId, node, format: fresh } = context.options;
  if (context.marker !== undefined)
    throw createCorruptionError(`log in ${directory}`, 'it is empty, but a marker file exists');
  if (fresh === undefined) throw new LockstepError('not-initialized', `directory ${directory} holds no log`);
  const { incarnation, membership } = fresh;
  const snapshot = { id: '', index: LogIndex(0), term: Term(0), membership };
  const identity = { clusterId, node, incarnation };
  const meta = { identity, snapshot, chain: 0, membership, appliedMembershipIndex: LogIndex(0) };
  const hardState = { term: Term(0), vote: NodeId(0), commit: LogIndex(0) };
  const batch = database
    .batch()
    .put(logMetadataStorageKey, encodeLogMeta(meta))
    .put(hardStateStorageKey, encodeHardState(hardState));
  await batch.write({ sync: true });
  await syncPath(directory);
  await syncPath(dirname(directory));
  return { meta, hardState };
}

/**
 * Creates the MARKER file, which records the last synced index and vote. Throws a corruption error if the log has
 * already been used, because its MARKER file must then have been lost.
 */
function createInitialMarker(
  directory: string,
  stored: StoredLog,
  flushDriveCache: DriveCacheFlush,
): Promise<SyncedLogStateFile> {
  if (stored.lastIndex > 0 || stored.hardState.term > 0)
    throw createCorruptionError(`log in ${directory}`, 'its marker file is missing');
  return SyncedLogStateFile.create(directory, initialMarkerState, flushDriveCache);
}

export function requireLogBelongsToThisNode(
  found: LogIdentity,
  options: Pick<LevelLogOptions, 'directory' | 'clusterId' | 'node'>,
): void {
  const { directory, clusterId, node } = options;
  if (found.clusterId !== clusterId) {
    throw new LockstepError(
      'failed-precondition',
      `log in ${directory} belongs to cluster "${found.clusterId}", not to "${clusterId}"`,
    );
  }
  if (found.node !== node) {
    throw new LockstepError('failed-precondition', `log in ${directory} belongs to node ${found.node}, not to ${node}`);
  }
}
