import { assert, LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type MountId } from '@lockstep/contract/ids';
import type { KeyRange, ReadableState } from '@lockstep/contract/state';
import { createCorruptStateError } from './corruption-marker.ts';
import { cachedMountStatesMax, plaintextCacheBytesMax } from './limits.ts';
import { listKeysInRange } from './range-keys.ts';
import type { PackedEntryWrites, ReplicaPosition } from './replica-link.ts';
import { type DatabaseSnapshot, isCorruptionError, StateDatabase } from './state-database.ts';
import { appliedIndexStorageKey, mountPrefix } from './state-key.ts';
import { appliedIndexRecordCodec, type LastRestoreRecord } from './state-records.ts';
import { StateValueReader, type StateValueReaderOptions } from './state-value-reader.ts';
import { internalMountId } from './mounts.ts';
import { readRewoundMs } from './time-rewinds.ts';

export interface StateReplicaOptions extends Pick<StateValueReaderOptions, 'values' | 'onCorruption'> {
  /** Number of replicas of the node's state. They share the memory of one plaintext cache. */
  readonly replicaCount: number;
}

/** A snapshot of the database, and the index of the last log entry that it contains. */
interface IndexedSnapshot {
  readonly database: StateDatabase;
  readonly snapshot: DatabaseSnapshot;
  readonly index: number;
}

/**
 * A read-only view of a `StateDb` for another thread of the same process.
 *
 * The view is a snapshot of the database, overlaid with the writes of all later entries. It changes only when `apply`
 * or `activate` is called, so consecutive synchronous reads see one state, whatever the `StateDb` writes meanwhile.
 * Reads never wait for those writes to reach the disk.
 */
export class StateReplica {
  readonly #options: StateReplicaOptions;
  readonly #values: StateValueReader;
  readonly #mounts = new Map<string, ReadableState>();
  /** The latest write to each key since `#base`. An undefined value is a deletion. */
  readonly #overlay = new Map<string, { readonly stored: Uint8Array | undefined; readonly index: number }>();
  /** A snapshot of the database that `activate` will switch to. */
  #opened: IndexedSnapshot | undefined;
  #database: StateDatabase | undefined;
  #base: IndexedSnapshot | undefined;
  /** A snapshot that replaces `#base` once its entries have arrived. */
  #next: IndexedSnapshot | undefined;
  /** The overlay has all writes after this index, so an older snapshot is unusable. */
  #activatedIndex = 0;
  #applied = LogIndex(0);
  #restored: LastRestoreRecord | undefined;

  constructor(options: StateReplicaOptions) {
    this.#options = options;
    this.#values = new StateValueReader({
      ...options,
      readStored: (fullKey) => this.#readStored(fullKey),
      cacheBytesMax: plaintextCacheBytesMax / options.replicaCount,
    });
  }

  /** False until the replica has a snapshot. Reads throw `unavailable` until then. */
  get isReadable(): boolean {
    return this.#base !== undefined;
  }

  get appliedIndex(): LogIndex {
    return this.#applied;
  }

  get restored(): LastRestoreRecord | undefined {
    return this.#restored;
  }

  /** Returns a read-only view of a mount's state. Reads throw `sealed` on a sealed node. */
  mountState(mount: MountId): ReadableState {
    const cached = this.#mounts.get(mount);
    if (cached !== undefined) return cached;
    const prefix = mountPrefix(mount);
    const state: ReadableState = {
      get: (key) => this.#values.read(prefix + key)?.value,
      version: (key) => this.#values.read(prefix + key)?.version ?? 0,
      rewoundMs: (key) => readRewoundMs(this.mountState(internalMountId), () => state.version(key)),
      keys: (range) => this.#listKeys(prefix, range),
    };
    if (this.#mounts.size >= cachedMountStatesMax) this.#mounts.clear();
    this.#mounts.set(mount, state);
    return state;
  }

  /** Opens a database that the `StateDb` has open. The `StateDb` must keep it open until this replica has closed it. */
  async open(path: string): Promise<void> {
    this.#opened = takeSnapshot(new StateDatabase(path));
  }

  /** Synchronously switches to the opened database, then closes the previous one. */
  async activate({ applied, restored }: ReplicaPosition): Promise<void> {
    assert(this.#opened !== undefined, 'a database must be opened before it is activated');
    const previous = this.#database;
    this.#database = this.#opened.database;
    this.#next = this.#opened;
    this.#opened = undefined;
    this.#base = undefined;
    this.#activatedIndex = applied;
    this.#applied = applied;
    this.#restored = restored;
    this.#overlay.clear();
    this.#values.clear();
    this.refresh();
    await previous?.close();
  }

  /** Applies the writes of the next log entry. */
  apply({ index, keys, sizes, values }: PackedEntryWrites): void {
    assert(index === this.#applied + 1, `entry ${index} reached the replica after ${this.#applied}`);
    let offset = 0;
    keys.forEach((fullKey, at) => {
      const size = sizes[at] ?? 0;
      this.#overlay.set(fullKey, { stored: size === 0 ? undefined : values.subarray(offset, offset + size), index });
      this.#values.onWrite(fullKey, undefined);
      offset += size;
    });
    this.#applied = index;
  }

  /** Moves to a newer snapshot, and drops the writes that it contains. Call it periodically. No read result changes. */
  refresh(): void {
    if (this.#database === undefined || (this.#base !== undefined && this.#overlay.size === 0)) return;
    const next = this.#next ?? takeSnapshot(this.#database);
    this.#next = next.index > this.#applied ? next : undefined;
    if (this.#next !== undefined) return;
    if (next.index < this.#activatedIndex) return void next.snapshot.close();
    // `close` waits for the list operations that use the snapshot.
    void this.#base?.snapshot.close();
    this.#base = next;
    for (const [fullKey, { index }] of this.#overlay) if (index <= next.index) this.#overlay.delete(fullKey);
  }

  /** Evicts the cached values that were not used since the previous call. */
  evictIdlePlaintext(): void {
    this.#values.evictIdle();
  }

  clearPlaintext(): void {
    this.#values.clear();
  }

  async close(): Promise<void> {
    const databases = [this.#database, this.#opened?.database];
    this.#database = undefined;
    this.#base = undefined;
    for (const database of databases) await database?.close();
  }

  #requireBase(): IndexedSnapshot {
    if (this.#base === undefined) throw new LockstepError('unavailable', 'the state is not open; try again shortly');
    return this.#base;
  }

  #readStored(fullKey: string): Uint8Array | undefined {
    const { snapshot } = this.#requireBase();
    const written = this.#overlay.get(fullKey);
    return written === undefined ? snapshot.get(fullKey) : written.stored;
  }

  async #listKeys(prefix: string, range: KeyRange): Promise<readonly string[]> {
    const { database, snapshot } = this.#requireBase();
    const fullPrefix = prefix + range.prefix;
    const pending = new Map<string, boolean>();
    for (const [fullKey, { stored }] of this.#overlay)
      if (fullKey.startsWith(fullPrefix)) pending.set(fullKey, stored !== undefined);
    try {
      return await listKeysInRange({ database: snapshot, pending, prefix, range });
    } catch (cause) {
      if (database !== this.#database || !isCorruptionError(cause)) throw cause;
      this.#options.onCorruption(cause.message);
      throw createCorruptStateError(cause.message, { cause });
    }
  }
}

function takeSnapshot(database: StateDatabase): IndexedSnapshot {
  const snapshot = database.snapshot();
  const applied = snapshot.get(appliedIndexStorageKey);
  assert(applied !== undefined, 'an open state database has an applied index');
  return { database, snapshot, index: appliedIndexRecordCodec.decode(applied) };
}
