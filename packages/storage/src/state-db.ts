import { type FileHandle, rm } from 'node:fs/promises';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type MountId, type NamespaceId } from '@lockstep/contract/ids';
import type { KeyRange, ReadableState } from '@lockstep/contract/state';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { EntryWriter } from './entry-writer.ts';
import { CellReader } from './cell-reader.ts';
import { buildDatabase, buildFromSnapshot } from './install-snapshot.ts';
import { mountStatesKept } from './limits.ts';
import { rangeKeys } from './range-keys.ts';
import { SnapshotFolder } from './snapshot-folder.ts';
import {
  beginAnew,
  databaseDirectory,
  markClosed,
  type OpenedDatabase,
  openCurrent,
  openDatabase,
  pointTo,
  readHead,
  removeAside,
  snapshotsDirectory,
  type StateDatabase,
  type StateHead,
} from './state-directory.ts';
import { StateDamage } from './state-damage.ts';
import { StateIntegrity } from './state-integrity.ts';
import { mountPrefix } from './state-key.ts';
import type { ControlRecord, RestoredRecord } from './state-records.ts';
import type { StateOptions } from './state-options.ts';
import { sealCell, type StoredCell } from './stored-value.ts';
import { takeSnapshot } from './take-snapshot.ts';
import { WriteQueue } from './write-queue.ts';

export type { EntryWriter } from './entry-writer.ts';

/**
 * Verifies the LevelDB files and opens a node's replicated state.
 *
 * @throws {LockstepError} A corruption error if verification fails and `resetIfCorrupt` is not set, or
 * `failed-precondition` if the state belongs to another cluster or is open in another process.
 */
export async function openState(options: StateOptions): Promise<StateDb> {
  const { directory, clusterId, mayBeginAnew = false } = options;
  try {
    return new StateDb(options, await openCurrent(directory, clusterId));
  } catch (error) {
    if (!mayBeginAnew || !(error instanceof LockstepError) || error.code !== 'damaged') throw error;
    // Write the marker first. After a crash, an unmarked empty state would be mistaken for that of a new node.
    new StateDamage(directory).found(error.message);
    return new StateDb(options, await beginAnew(directory, clusterId));
  }
}

/**
 * The replicated state of one node. Values are encrypted on disk and bound to their keys. Entries are applied in log
 * order.
 */
export class StateDb {
  readonly #options: StateOptions;
  readonly #queue: WriteQueue;
  readonly #cells: CellReader;
  readonly integrity: StateIntegrity;
  readonly #snapshots: SnapshotFolder;
  readonly #mounts = new Map<string, ReadableState>();
  #database: StateDatabase;
  #number: number;
  #applied: LogIndex;
  #control: ControlRecord | undefined;
  #installed: SnapshotMeta | undefined;
  #restored: RestoredRecord | undefined;
  #isTaking = false;
  /** Serializes database replacements. */
  #replacing: Promise<unknown> = Promise.resolve();

  constructor(options: StateOptions, opened: OpenedDatabase) {
    this.#options = options;
    this.#database = opened.database;
    this.#number = opened.number;
    this.#applied = opened.head.applied;
    this.#control = opened.head.control;
    this.#installed = opened.head.installed;
    this.#restored = opened.head.restored;
    this.#cells = new CellReader({
      values: options.values,
      stored: (fullKey) => this.#stored(fullKey),
      onDamaged: (why) => this.integrity.markDamaged(why),
    });
    this.#snapshots = new SnapshotFolder(snapshotsDirectory(options.directory));
    this.#queue = new WriteQueue({
      database: opened.database,
      path: databaseDirectory(options.directory, opened.number),
      applied: opened.head.applied,
      onFatal: options.onFatal,
      onCaughtUp: () => options.onCaughtUp?.(),
    });
    this.integrity = new StateIntegrity(
      {
        ...options,
        onDamaged: (why) => options.onDamaged?.(why),
        written: () => this.#queue.flush().then(() => this.#database),
        onKnown: () => this.#queue.add(this.#applied, new Map(), this.integrity.digest),
      },
      opened.head,
    );
  }

  /** Index of the last entry visible to reads. It may not be durable yet; see `sync`. */
  get appliedIndex(): LogIndex {
    return this.#applied;
  }

  /** Log index of the current control record, or 0 if there is none. */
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
  get restored(): RestoredRecord | undefined {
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
  mountState(namespace: NamespaceId, mount: MountId): ReadableState {
    const prefix = mountPrefix(namespace, mount);
    const known = this.#mounts.get(prefix);
    if (known !== undefined) return known;
    const state: ReadableState = {
      get: (key) => this.#read(prefix + key)?.value,
      version: (key) => this.#read(prefix + key)?.version ?? 0,
      keys: (range) => this.#keys(prefix, range),
    };
    if (this.#mounts.size >= mountStatesKept) this.#mounts.clear();
    this.#mounts.set(prefix, state);
    return state;
  }

  /**
   * Applies the next log entry atomically. The callback's writes are visible on return and reach the disk
   * asynchronously, in order. If this method or the callback throws, the entry has no effect.
   *
   * @throws {LockstepError} `sealed` if the node is sealed, or `unavailable` if the state is corrupt or the disk has
   * failed.
   */
  applyEntry(index: LogIndex, fold: (writer: EntryWriter) => void): void {
    assert(index === this.#applied + 1, `entry ${index} is applied after ${this.#applied}`);
    if (this.#queue.hasFailed)
      throw new LockstepError('unavailable', 'failed to write the state; this node is stopping');
    this.integrity.requireSound();
    const [sealer, hashKey] = [this.#options.values(), this.#options.hashKey()];
    if (sealer === undefined || hashKey === undefined) throw new LockstepError('sealed', 'this node is sealed');
    const version = index + (this.#restored?.versionOffset ?? 0);
    const writer = new EntryWriter(version, (fullKey) => this.#loadForApply(fullKey));
    fold(writer);
    const writes = writer.writes();
    // Load all previous values and recheck integrity before changing anything. The callback may have caught a
    // corruption error and treated it as an engine error.
    for (const fullKey of writes.keys()) writer.before(fullKey);
    if (this.#queue.hasFailed) throw new LockstepError('unavailable', 'failed to read the state; this node is stopping');
    this.integrity.requireSound();
    const batch = sealer.startBatch();
    const stored = new Map<string, Uint8Array | undefined>();
    for (const [fullKey, { value }] of writes) {
      const cell = value === undefined ? undefined : { value, version };
      stored.set(fullKey, cell === undefined ? undefined : sealCell(batch, fullKey, cell));
      this.integrity.changed(hashKey, fullKey, { before: writer.before(fullKey), after: cell });
      this.#cells.written(fullKey, cell);
    }
    this.#applied = index;
    this.integrity.entryEnds(index);
    this.#queue.add(index, stored, this.integrity.digest);
  }

  /** Queues a synced write of the control record. Ignores a record that is not newer than the current one. */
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

  /** Clears cached plaintext and the digest key when the node is sealed. */
  forgetPlaintext(): void {
    this.#cells.clear();
    this.integrity.forgetKey();
  }

  /**
   * Writes the applied state to a durable snapshot file. Calls `done(undefined)` if another snapshot is in progress,
   * the state is corrupt or the write fails.
   */
  takeSnapshot(done: (snapshot: { readonly id: string; readonly index: LogIndex } | undefined) => void): void {
    if (this.#isTaking || this.integrity.damage !== undefined) return done(undefined);
    this.#isTaking = true;
    this.#answer(this.#take(), (taken) => {
      this.#isTaking = false;
      done(taken);
    });
  }

  /** Opens a local snapshot, or returns undefined if it does not exist. The caller must close the handle. */
  openSnapshot(id: string): Promise<FileHandle | undefined> {
    return this.#snapshots.open(id);
  }

  /** Reads a chunk of a local snapshot. Calls `done(undefined)` if the snapshot does not exist. */
  readSnapshot(
    at: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ): void {
    this.#answer(this.#snapshots.read(at), done);
  }

  /** Appends a chunk of a peer's snapshot. Calls `done(false)` on failure, such as an unexpected offset. */
  receiveSnapshot(
    at: { readonly id: string; readonly offset: number; readonly data: Uint8Array },
    done: (ok: boolean) => void,
  ): void {
    this.#answer(
      this.#snapshots.receive(at).then(() => true),
      (ok) => done(ok ?? false),
    );
  }

  receivedBytes(id: string): number {
    return this.#snapshots.receivedBytes(id);
  }

  /**
   * Verifies and durably installs a received snapshot, then calls `done(true)`. Until then, reads use the old state and
   * no entry may be applied. If the snapshot is corrupt or stale, discards it and calls `done(false)`.
   */
  installSnapshot(meta: SnapshotMeta, done: (ok: boolean) => void): void {
    const installing = this.#replace(() => this.#buildReceived(meta));
    this.#answer(installing, (isInstalled) => {
      if (isInstalled === true) {
        done(true);
        this.#answer(this.#snapshots.keepReceived(meta.id), () => undefined);
      } else this.#answer(this.#snapshots.discardReceived(meta.id), () => done(false));
    });
  }

  /**
   * Durably replaces the state with a saved snapshot at `restored.index`, which must exceed the applied index. No later
   * entry may be applied until this resolves. Throws the errors of `buildDatabase`, leaving the state unchanged.
   */
  async restore(from: {
    readonly snapshotPath: string;
    readonly id: string;
    readonly control: ControlRecord;
    readonly restored: RestoredRecord;
  }): Promise<void> {
    const { snapshotPath, id, control, restored } = from;
    const { directory, clusterId } = this.#options;
    await this.#replace(async (number) => {
      this.#requireLater(restored.index);
      const target = databaseDirectory(directory, number);
      const installed = this.#installed;
      // The snapshot's digest may use another cluster's key, so leave it for a scan to recompute.
      const headOf = (): StateHead => ({ applied: restored.index, control, installed, restored, digest: undefined });
      await buildDatabase({ snapshotPath, id, clusterId, target, headOf });
    });
  }

  /** Syncs all applied entries and closes the database. */
  async close(): Promise<void> {
    if (!this.#queue.hasFailed) await this.#queue.sync();
    await this.#database.close();
    if (!this.#queue.hasFailed) await markClosed(this.#options.directory);
  }

  #read(fullKey: string): StoredCell | undefined {
    this.integrity.requireSound();
    return this.#cells.read(fullKey);
  }

  #stored(fullKey: string): Uint8Array | undefined {
    const pending = this.#queue.pending(fullKey);
    return pending === undefined ? this.#database.getSync(fullKey) : pending.stored;
  }

  /** Loads a value for apply. An I/O error is fatal, but corruption is not, because the state can be refetched. */
  #loadForApply(fullKey: string): StoredCell | undefined {
    try {
      return this.#cells.load(fullKey);
    } catch (error) {
      if (this.integrity.damage === undefined) this.#queue.fail(error);
      throw error;
    }
  }

  async #keys(prefix: string, range: KeyRange): Promise<readonly string[]> {
    this.integrity.requireSound();
    const pending = this.#queue.pendingUnder(prefix + range.prefix);
    const database = this.#database;
    return rangeKeys({ database, pending, prefix, range }).catch((error: unknown) => this.#blamed(error, database));
  }

  /**
   * Rethrows a read error. If it indicates corruption of the current database, marks the state and throws `unavailable`
   * instead.
   */
  #blamed(error: unknown, database: StateDatabase): never {
    if (database === this.#database && this.integrity.blame(error)) this.integrity.requireSound();
    throw error;
  }

  async #take(): Promise<{ readonly id: string; readonly index: LogIndex }> {
    await this.#queue.flush();
    const database = this.#database;
    const from = { database, folder: this.#snapshots, clusterId: this.#options.clusterId, keys: this.integrity.keys };
    return takeSnapshot(from).catch((error: unknown) => this.#blamed(error, database));
  }

  async #buildReceived(meta: SnapshotMeta): Promise<void> {
    this.#requireLater(meta.index);
    const { directory, clusterId } = this.#options;
    const target = databaseDirectory(directory, this.#number + 1);
    const snapshotPath = this.#snapshots.receivedPath(meta.id);
    await buildFromSnapshot({ snapshotPath, meta, clusterId, target, keys: this.integrity.keys });
  }

  #requireLater(index: LogIndex): void {
    if (index <= this.#applied && this.integrity.damage === undefined)
      throw new LockstepError(
        'failed-precondition',
        `snapshot index ${index} is not newer than applied index ${this.#applied}`,
      );
  }

  /** Builds the next database and switches to it. If the build fails, rejects and keeps the current database. */
  #replace(build: (number: number) => Promise<void>): Promise<true> {
    const replaced = this.#replacing.then(async (): Promise<true> => {
      const number = this.#number + 1;
      await build(number);
      // A failure here is fatal, because the pointer file may already refer to the new database.
      await this.#swap(number).catch((error: unknown) => {
        this.#queue.fail(error);
        return new Promise<never>(() => undefined);
      });
      return true;
    });
    this.#replacing = replaced.catch(() => undefined);
    return replaced;
  }

  async #swap(number: number): Promise<void> {
    const { directory, clusterId } = this.#options;
    const path = databaseDirectory(directory, number);
    await pointTo(directory, number);
    const database = await openDatabase(path);
    const head = await readHead(database, clusterId);
    const isLater = head !== undefined && (head.applied > this.#applied || this.integrity.damage !== undefined);
    assert(isLater, 'the new database must contain a newer state');
    while (!this.#queue.isIdle) await this.#queue.flush();
    // Switch synchronously, so that readers see either the old state or the new one.
    const old = { database: this.#database, path: databaseDirectory(directory, this.#number) };
    this.#queue.replace({ database, path, applied: head.applied });
    this.#database = database;
    this.#number = number;
    this.#applied = head.applied;
    this.#installed = head.installed;
    this.#restored = head.restored;
    this.integrity.replaced(head);
    this.#cells.clear();
    if ((head.control?.index ?? 0) > this.controlIndex) this.#control = head.control;
    else if (this.#control !== undefined) this.#queue.addControl(this.#control);
    await old.database.close();
    await rm(old.path, { recursive: true, force: true });
    await removeAside(directory);
  }

  /** Calls `done` once with the result of `work`, or with undefined if it fails. */
  #answer<T>(work: Promise<T | undefined>, done: (result: T | undefined) => void): void {
    work
      .catch((error: unknown) => {
        this.#options.onSnapshotFailure?.(error);
        return undefined;
      })
      .then(done)
      .catch((error: unknown) => this.#options.onFatal(error));
  }
}
