import type { KeyObject } from 'node:crypto';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type MountId } from '@lockstep/contract/ids';
import { emptyValue, type KeyRange, type ReadableState } from '@lockstep/contract/state';
import type { SnapshotSpaceShortage } from '@lockstep/core/peers/node-report';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import type { RecordBatchEncryptor } from '@lockstep/seal/aead';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import type { ActiveDatabase } from './active-database.ts';
import { DiskBudget } from './disk-budget.ts';
import { LogEntryWriteBuffer } from './entry-writer.ts';
import { FullKeyTable } from './full-keys.ts';
import { StateValueReader } from './state-value-reader.ts';
import { cachedMountStatesMax } from './limits.ts';
import { listKeysInRange } from './range-keys.ts';
import { packEntryWrites, type ReplicaLink } from './replica-link.ts';
import { type ReceivedChunk, SnapshotReceiver } from './snapshot-receiver.ts';
import { getValueBytes, type PreviousState } from './previous-values.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import { SpaceShortageTracker } from './space-shortage.ts';
import { buildDatabase, type NewDatabase } from './state-builder.ts';
import { type CompactionScope, type DatabaseFiles, isCorruptionError } from './state-database.ts';
import {
  resetStateDatabase,
  getDatabaseDirectory,
  type OpenedDatabase,
  openCurrentDatabase,
  openDatabase,
  setCurrentDatabase,
  removeReplacedDatabase,
} from './state-directory.ts';
import { CorruptionMarker } from './corruption-marker.ts';
import { StateIntegrityTracker } from './state-integrity.ts';
import { lastStorageKey } from './state-key.ts';
import type { SealConfigRecord, LastRestoreRecord } from './state-records.ts';
import type { StateDbOptions } from './state-options.ts';
import type { StateView } from './state-view.ts';
import { OpenStateViews } from './state-views.ts';
import { encryptStateValue, type VersionedValue } from './stored-value.ts';
import { WriteQueue } from './write-queue.ts';
import { internalMountId } from './mounts.ts';
import { readRewoundMs } from './time-rewinds.ts';

export type { LogEntryWriteBuffer } from './entry-writer.ts';

/**
 * Opens a node's replicated state.
 *
 * @throws {LockstepError} `corrupt` if the database cannot be recovered and `resetIfCorrupt` is not set, or
 * `failed-precondition` if the state belongs to another cluster or is open in another process.
 */
export async function openStateDb(options: StateDbOptions): Promise<StateDb> {
  const { directory, clusterId, resetIfCorrupt = false } = options;
  try {
    return new StateDb(options, await openCurrentDatabase(directory, clusterId));
  } catch (error) {
    if (!resetIfCorrupt || !isCorruptionError(error)) throw error;
    // Record the corruption on disk before resetting the database. Otherwise, after a crash, the empty database would
    // be mistaken for that of a new node.
    new CorruptionMarker(directory).mark(error.message);
    return new StateDb(options, await resetStateDatabase(directory, clusterId));
  }
}

/**
 * The replicated state of one node. Values are encrypted on disk and bound to their keys. Entries are applied in log
 * order.
 */
export class StateDb {
  readonly #options: StateDbOptions;
  readonly #queue: WriteQueue;
  readonly #values: StateValueReader;
  /** Operations since the process started. `getMs` is the time of the reads that missed the cache. */
  readonly operations = { get: 0, getMs: 0, put: 0, delete: 0, list: 0 };
  /** Bytes of the values that were deleted or overwritten since the process started. */
  discardedBytes = 0;
  readonly integrity: StateIntegrityTracker;
  readonly #views: OpenStateViews;
  readonly spaceShortage: SpaceShortageTracker = new SpaceShortageTracker();
  readonly sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #mounts = new Map<string, ReadableState>();
  readonly #keys = new FullKeyTable();
  /** Encrypts the entries that share a batch of the write queue, so that they need only one derived key. */
  #encryptor: RecordBatchEncryptor | undefined;
  #replicas: readonly ReplicaLink[] = [];
  #database: ActiveDatabase;
  /** Highest number that a database has had since the state was opened. */
  #lastNumber: number;
  #applied: LogIndex;
  #control: SealConfigRecord | undefined;
  #installed: SnapshotMeta | undefined;
  #restored: LastRestoreRecord | undefined;
  /** Serializes database replacements. */
  #replacing: Promise<unknown> = Promise.resolve();
  /** Pending while the state switches to a new database. */
  #swapping: Promise<void> | undefined;
  #isClosed = false;
  /** Pending while a replaced database is removed in the background. */
  #removing: Promise<void> | undefined;

  constructor(options: StateDbOptions, opened: OpenedDatabase) {
    this.#options = options;
    this.#database = opened.database;
    this.#lastNumber = opened.number;
    this.#applied = opened.metadata.applied;
    this.#control = opened.metadata.control;
    this.#installed = opened.metadata.installed;
    this.#restored = opened.metadata.restored;
    this.#values = new StateValueReader({
      values: options.values,
      readStored: (fullKey) => this.#readStored(fullKey),
      onCorruption: (reason) => {
        this.integrity.markCorrupt(reason);
        this.integrity.throwIfCorrupt();
      },
    });
    this.#queue = new WriteQueue({
      database: opened.database,
      applied: opened.metadata.applied,
      onFatal: options.onFatal,
      onCorruption: (reason) => this.integrity.markCorrupt(reason),
      onCaughtUp: () => options.onCaughtUp?.(),
    });
    this.integrity = new StateIntegrityTracker(
      {
        ...options,
        onCorruption: (reason) => {
          void this.#views.closeAll("this node's state is corrupt; try another node");
          options.onCorruption?.(reason);
        },
        openView: () => this.#queue.flush().then(() => this.#views.open('the scrub', { checksLookups: true })),
        onDigestKnown: () => this.#queue.add(this.#applied, new Map(), this.integrity.digest),
      },
      opened.metadata,
    );
    const shared = {
      clusterId: options.clusterId,
      budget: options.diskBudget ?? new DiskBudget(),
      integrity: this.integrity,
    };
    this.#views = new OpenStateViews({ ...shared, path: () => this.#database.path });
    this.sender = new SnapshotSender({
      openView: (purpose) => this.openView(purpose),
      onFailure: (error) => this.#reportFailure('sending', error),
    });
    this.#receiver = new SnapshotReceiver({
      ...shared,
      allocateDatabase: () => this.#allocateDatabase(),
      controlIndex: () => this.controlIndex,
      onFailure: (error) => this.#reportFailure('receiving', error),
    });
  }

  /** Index of the last entry visible to reads. It may not be durable yet; see `sync`. */
  get appliedIndex(): LogIndex {
    return this.#applied;
  }

  /** Log index at which the seal configuration and keyring were last written, or 0 if they never were. */
  get controlIndex(): LogIndex {
    return this.#control?.index ?? LogIndex(0);
  }

  get controlRecord(): Uint8Array | undefined {
    return this.#control?.data;
  }

  /** Metadata of the last installed Raft snapshot, stored atomically with its data. */
  get installedSnapshot(): SnapshotMeta | undefined {
    return this.#installed;
  }

  /** Details of the last restore from a saved snapshot, if any. */
  get restored(): LastRestoreRecord | undefined {
    return this.#restored;
  }

  /** Whether the write queue is full. If so, stop applying entries until `onCaughtUp` is called. */
  get isBehind(): boolean {
    return this.#queue.isFull;
  }

  /** Bytes applied and not yet written. */
  get pendingBytes(): number {
    return this.#queue.pendingBytes;
  }

  /**
   * Returns a read-only view of a mount's state. Reads throw `sealed` on a sealed node, and `unavailable` once
   * corruption is detected.
   */
  mountState(mount: MountId): ReadableState {
    const cached = this.#mounts.get(mount);
    if (cached !== undefined) return cached;
    const { prefix, getFullKey } = this.#keys.forMount(mount);
    const state: ReadableState = {
      get: (key) => this.#read(getFullKey(key))?.value,
      version: (key) => this.#read(getFullKey(key))?.version ?? 0,
      rewoundMs: (key) => readRewoundMs(this.mountState(internalMountId), () => state.version(key)),
      keys: (range) => this.#listKeys(prefix, range),
    };
    if (this.#mounts.size >= cachedMountStatesMax) this.#mounts.clear();
    this.#mounts.set(mount, state);
    return state;
  }

  /**
   * Applies the next log entry atomically. The callback's writes are visible on return and reach the disk
   * asynchronously, in order. If this method or the callback throws, the entry has no effect.
   *
   * @throws {LockstepError} `sealed` if the node is sealed, or `unavailable` if the state is corrupt or the disk has
   * failed.
   */
  applyEntry(index: LogIndex, apply: (writer: LogEntryWriteBuffer) => void): void {
    const writer = this.beginEntry(index);
    apply(writer);
    // `Array.from` runs the generator to its end, without pausing at its yield points.
    Array.from(this.storeEntry(index, writer));
  }

  /**
   * Returns a buffer for the writes of the next entry. They have no effect without `storeEntry`.
   * Throws like `applyEntry`.
   */
  beginEntry(index: LogIndex): LogEntryWriteBuffer {
    this.#requireWritable(index);
    const previous: PreviousState = {
      load: (fullKey, cache) => this.#loadForApply(fullKey, cache),
      hash: (fullKey, cell) => this.integrity.hashRecord(this.#requireWritable(index).hashKey, fullKey, cell),
    };
    return new LogEntryWriteBuffer(this.#getVersion(index), previous, this.#keys);
  }

  /**
   * Returns a buffer whose writes are never stored. Its reads fail like those of a request, and do not stop the node.
   */
  beginDryRun(): LogEntryWriteBuffer {
    const previous: PreviousState = {
      load: (fullKey, cache) => this.#values.load(fullKey, cache),
      // Only a stored entry changes the digest.
      hash: () => emptyValue,
    };
    return new LogEntryWriteBuffer(this.#getVersion(this.#applied + 1), previous, this.#keys);
  }

  /**
   * Encrypts and hashes an entry's writes, and yields between them. The last step makes all of them visible, so the
   * caller can abandon the entry until then. It must do so if the node is sealed or the state is replaced.
   * Throws like `applyEntry`.
   */
  *storeEntry(index: LogIndex, writer: LogEntryWriteBuffer): Generator<void, void> {
    const { sealer, hashKey } = this.#requireWritable(index);
    const version = this.#getVersion(index);
    const batch = sealer.continueBatch(this.#queue.hasWaitingBatch ? this.#encryptor : undefined);
    this.#encryptor = batch;
    const stored = new Map<string, Uint8Array | undefined>();
    this.integrity.discardChanges();
    const writes = writer.writes();
    for (const fullKey of writes.keys()) {
      const value = writes.get(fullKey)?.value;
      const change = { before: writer.before(fullKey), after: value && { value, version } };
      stored.set(fullKey, change.after && encryptStateValue(batch, fullKey, change.after));
      this.integrity.recordChange(hashKey, fullKey, change);
      this.discardedBytes += change.before === undefined ? 0 : getValueBytes(change.before);
      writer.countWork(value ?? change.before?.value);
      if (writer.takeYieldPoint()) yield;
    }

    // The node may have been sealed or have failed during a yield. From here on, nothing yields.
    this.#requireWritable(index);
    writes.forEach(({ value }, fullKey) => {
      this.#values.onWrite(fullKey, value && { value, version });
      if (value === undefined) this.operations.delete++;
      else this.operations.put++;
    });
    // Cache the absence of keys. Otherwise a node that runs no handlers would search the database for the same optional
    // records in every entry.
    for (const fullKey of writer.listAbsentKeys()) this.#values.markAbsent(fullKey);
    this.#applied = index;
    this.integrity.finishEntry(index);
    this.#queue.add(index, stored, this.integrity.digest);
    if (this.#replicas.length === 0) return;
    const packed = packEntryWrites(index, stored);
    for (const replica of this.#replicas) replica.apply(packed);
  }

  /**
   * Sends every later change to a replica in another thread. The replica's thread must exit before `close` is
   * called.
   */
  attachReplica(replica: ReplicaLink): void {
    this.#replacing = this.#replacing.then(async () => {
      await replica.open(this.#database.path);
      this.#replicas = [...this.#replicas, replica].filter((link) => !link.hasExited());
      await replica.activate({ applied: this.#applied, restored: this.#restored });
    });
  }

  /**
   * Queues a synced write of the record that holds the seal configuration and keyring. Ignores a record that is not
   * newer than the current one.
   */
  writeControl(index: LogIndex, data: Uint8Array): void {
    if (index <= this.controlIndex) return;
    this.#control = { index, data: Buffer.from(data) };
    this.#queue.addControl(this.#control);
  }

  /**
   * Resolves with the current applied index once it is durable. Never resolves after a write failure, because the
   * process exits.
   */
  sync(): Promise<LogIndex> {
    return this.#queue.sync();
  }

  describeFiles(): DatabaseFiles {
    return this.#database.describeFiles();
  }

  /**
   * Drops deleted and overwritten values from the files. The caller must check the disk space; see `StateCompactor`.
   *
   * @throws {LockstepError} `unavailable` if the state is corrupt, or `internal` if a file cannot be written.
   */
  async compact(scope: CompactionScope): Promise<void> {
    this.integrity.throwIfCorrupt();
    // RocksDB rewrites only the tables that newer writes overlap. So delete the last possible key: a batch also writes
    // metadata, which sorts before the state, and the two together span every table.
    this.#queue.add(this.#applied, new Map([[lastStorageKey, undefined]]), this.integrity.digest);
    await this.#queue.flush();
    const database = this.#database;
    await database.compact(scope).catch((error: unknown) => this.#throwReadError(error, database));
  }

  /** Evicts the cached values that were not used since the previous call. */
  evictIdlePlaintext(): void {
    this.#values.evictIdle();
    this.#keys.clear();
  }

  /** Clears cached plaintext and the keys for encryption and state digests. Called when the node is sealed. */
  clearPlaintext(): void {
    this.#values.clear();
    this.#keys.clear();
    this.#encryptor = undefined;
    this.integrity.wipeKey();
    this.#views.dropKeys();
    this.#receiver.dropKeys();
  }

  /**
   * Opens a view of the state, which the caller must close. Its index is at least the applied index at the time of the
   * call, so a caller that needs the view's term holds the log from that index until the view is open.
   *
   * @param purpose - A noun phrase for error messages, such as "a backup".
   * @throws {LockstepError} `disk-full`, or `unavailable` if the state is corrupt or too many views are open.
   */
  async openView(purpose: string): Promise<StateView> {
    await this.#queue.flush();
    return this.#views.open(purpose);
  }

  /** Adds a chunk of a peer's snapshot to a new database. Calls `done(false)` on failure, such as a lack of space. */
  receiveSnapshot(chunk: ReceivedChunk, done: (ok: boolean) => void): void {
    const receiving = this.#receiver.receive(chunk).then(() => true);
    this.#runWithCallback(receiving, (isReceived) => done(isReceived ?? false));
  }

  receivedBytes(id: string): number {
    return this.#receiver.receivedBytes(id);
  }

  /**
   * Verifies and durably installs a received snapshot, then calls `done(true)`. Until then, reads use the old state and
   * no entry may be applied. If the snapshot is corrupt or stale, discards it and calls `done(false)`.
   */
  installSnapshot(meta: SnapshotMeta, done: (ok: boolean) => void): void {
    const installing = this.#replace(() => this.#receiver.finish(meta, () => this.#requireNewerIndex(meta.index)));
    this.#runWithCallback(installing, (isInstalled) => done(isInstalled ?? false));
  }

  /**
   * Durably replaces the state with a saved snapshot at `restored.index`, which must exceed the applied index. No later
   * entry may be applied until this resolves. Throws the errors of `buildDatabase`, leaving the state unchanged.
   */
  async restore(source: {
    /** The bytes of a snapshot file (see snapshot-file.ts), which the caller has authenticated. */
    readonly chunks: AsyncIterable<Buffer>;
    readonly control: SealConfigRecord;
    readonly restored: LastRestoreRecord;
  }): Promise<void> {
    const { chunks, control, restored } = source;
    await this.#replace(async () => {
      this.#requireNewerIndex(restored.index);
      const target = this.#allocateDatabase();
      // Discard the snapshot's state digest, which may have been computed with another cluster's key. A later scan
      // recomputes the digest.
      const metadata = { applied: restored.index, control, installed: this.#installed, restored, digest: undefined };
      await buildDatabase({ ...target, chunks, metadata });
      return target.number;
    });
  }

  /** Syncs all applied entries and closes the database. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (!this.#queue.hasFailed) await this.#swapping;
    if (!this.#queue.hasFailed) await this.#queue.sync();
    await this.#removing;
    this.sender.close();
    await Promise.all([this.#views.close(), this.#receiver.close()]);
    // RocksDB cannot flush after a failed write, which has already been reported.
    const isBroken = this.#queue.hasFailed || this.integrity.corruption !== undefined;
    await this.#database.close().catch((error: unknown) => {
      if (!isBroken) throw error;
    });
  }

  /** Returns the keys with which to store the entry. Also detects a read error that an engine's apply has swallowed. */
  #requireWritable(index: LogIndex): { readonly sealer: RecordSealer; readonly hashKey: KeyObject } {
    assert(index === this.#applied + 1, `entry ${index} is applied after ${this.#applied}`);
    if (this.#queue.hasFailed)
      throw new LockstepError('unavailable', 'failed to read or write the state; this node is stopping');
    this.integrity.throwIfCorrupt();
    const sealer = this.#options.values();
    const hashKey = this.#options.hashKey();
    if (sealer === undefined || hashKey === undefined) throw new LockstepError('sealed', 'this node is sealed');
    return { sealer, hashKey };
  }

  #getVersion(index: number): number {
    return index + (this.#restored?.versionOffset ?? 0);
  }

  #read(fullKey: string): VersionedValue | undefined {
    this.integrity.throwIfCorrupt();
    const value = this.#values.read(fullKey);
    this.operations.get++;
    return value;
  }

  #readStored(fullKey: string): Uint8Array | undefined {
    const pending = this.#queue.pending(fullKey);
    if (pending !== undefined) return pending.stored;
    const startMs = performance.now();
    const stored = this.#database.get(fullKey);
    this.operations.getMs += performance.now() - startMs;
    return stored;
  }

  /**
   * Loads a value while a log entry is applied. An I/O error stops the node. Corruption does not, because the node can
   * recover from a peer's snapshot.
   */
  #loadForApply(fullKey: string, cache: 'add' | 'bypass'): VersionedValue | undefined {
    try {
      return this.#values.load(fullKey, cache);
    } catch (error) {
      if (this.integrity.corruption === undefined) this.#queue.fail(error);
      throw error;
    }
  }

  async #listKeys(prefix: string, range: KeyRange): Promise<readonly string[]> {
    this.integrity.throwIfCorrupt();
    this.operations.list++;
    const pending = this.#queue.pendingUnder(prefix + range.prefix);
    const database = this.#database;
    return listKeysInRange({ database, pending, prefix, range }).catch((error: unknown) =>
      this.#throwReadError(error, database),
    );
  }

  /**
   * Rethrows a read error. If it indicates corruption of the current database, marks the state and throws `unavailable`
   * instead.
   */
  #throwReadError(error: unknown, database: ActiveDatabase): never {
    if (database !== this.#database || !isCorruptionError(error)) throw error;
    this.integrity.markCorrupt(error.message);
    this.integrity.throwIfCorrupt();
    throw error;
  }

  /** Chooses the directory of a new database. A restore and a peer's snapshot may each be building one. */
  #allocateDatabase(): NewDatabase {
    const { directory, clusterId } = this.#options;
    const number = ++this.#lastNumber;
    return { number, path: getDatabaseDirectory(directory, number), clusterId };
  }

  #requireNewerIndex(index: LogIndex): void {
    if (index <= this.#applied && this.integrity.corruption === undefined)
      throw new LockstepError(
        'failed-precondition',
        `snapshot index ${index} is not newer than applied index ${this.#applied}`,
      );
  }

  /**
   * Builds a database, whose number `build` returns, and switches to it.
   * If the build fails, rejects and keeps the current database.
   */
  #replace(build: () => Promise<number>): Promise<true> {
    const replaced = this.#replacing.then(async (): Promise<true> => {
      const number = await build();
      // The next start deletes the new database.
      if (this.#isClosed) throw new LockstepError('unavailable', 'this node is stopping');
      // A failure here is fatal, because the new database may already be recorded on disk as the active one.
      this.#swapping = this.#swap(number).catch((error: unknown) => this.#queue.fail(error));
      await this.#swapping;
      // The process exits after a failure. Until then, the caller must see neither success nor an unchanged state.
      if (this.#queue.hasFailed) return new Promise<never>(() => undefined);
      return true;
    });
    this.#replacing = replaced.catch(() => undefined);
    return replaced;
  }

  async #swap(number: number): Promise<void> {
    const { directory, clusterId } = this.#options;
    await setCurrentDatabase(directory, number);
    const { database, metadata } = await openDatabase(directory, number, clusterId);
    const isLater = metadata.applied > this.#applied || this.integrity.corruption !== undefined;
    assert(isLater, 'the new database must contain a newer state');
    for (const replica of this.#replicas) await replica.open(database.path);
    while (!this.#queue.isIdle) await this.#queue.flush();
    // Switch synchronously, so that readers see either the old state or the new one.
    const viewsClosed = this.#views.closeAll('the state was replaced during the snapshot; try again');
    const old = this.#database;
    const removeOld = (): Promise<void> => viewsClosed.then(() => removeReplacedDatabase(directory, old));
    this.#queue.replace({ database, applied: metadata.applied });
    this.#database = database;
    this.#applied = metadata.applied;
    this.#installed = metadata.installed;
    this.#restored = metadata.restored;
    this.integrity.reset(metadata);
    this.spaceShortage.clear();
    this.#values.clear();
    const hasNewerKeyring = (metadata.control?.index ?? 0) > this.controlIndex;
    if (hasNewerKeyring) this.#control = metadata.control;
    else if (this.#control !== undefined) this.#queue.addControl(this.#control);
    if (this.#replicas.length === 0 && !hasNewerKeyring) return await removeOld();

    // Remove the old database in the background. The caller adopts a newer keyring only after this method returns, and
    // a read of the new state before then would report corruption.
    const position = { applied: metadata.applied, restored: metadata.restored };
    const activations = this.#replicas.map((replica) => replica.activate(position));
    this.#removing = Promise.all([this.#removing, ...activations])
      .then(removeOld)
      .catch((error: unknown) => this.#queue.fail(error));
  }

  #reportFailure(side: SnapshotSpaceShortage, error: unknown): void {
    this.spaceShortage.observe(side, error);
    this.#options.onSnapshotFailure?.(error);
  }

  /** Calls `done` once with the result of `work`, or with undefined if it fails. */
  #runWithCallback<T>(work: Promise<T | undefined>, done: (result: T | undefined) => void): void {
    work
      .catch((error: unknown) => {
        this.#reportFailure('receiving', error);
        return undefined;
      })
      .then(done)
      .catch((error: unknown) => this.#options.onFatal(error));
  }
}
