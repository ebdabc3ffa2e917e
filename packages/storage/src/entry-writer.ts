import { assert, LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { WritableState } from '@lockstep/contract/state';
import { stateValueBytesMax } from './limits.ts';
import type { FullKeyTable } from './full-keys.ts';
import { validateStateKey } from './state-key.ts';
import { type PreviousRecord, type PreviousState, PreviousValues } from './previous-values.ts';
import { internalMountId } from './mounts.ts';
import { setMountCondition } from './condition-index.ts';
import { setJobRunTime } from './schedule-index.ts';
import { readRewoundMs } from './time-rewinds.ts';

/** Size of a value that costs as much to load or store as one access to a key. See `LogEntryWriteBuffer.work`. */
const bytesPerUnitOfWork = 1 * 1024;
/** Work between two points at which a loop over an entry's keys can pause. It takes a few milliseconds at most. */
const workBetweenYieldsMin = 128;

interface UndoRecord {
  readonly mount: MountId;
  readonly key: string;
  readonly fullKey: string;
  /** This entry's previous write to the key, if any. */
  readonly before: BufferedWrite | undefined;
}

/** The values of a key before and after a transaction. An absent key has the value undefined. */
export interface KeyChange {
  readonly mount: MountId;
  readonly key: string;
  readonly beforeBytes: number | undefined;
  /** Can load the value from disk, so prefer `beforeBytes`. */
  readonly readBefore: () => Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

/** A write that is not stored yet. An undefined value is a deletion. */
interface BufferedWrite {
  readonly value: Uint8Array | undefined;
}

/**
 * Buffers the writes of one log entry. Reads see the buffered writes, and nothing is stored until the entry is
 * complete.
 */
export class LogEntryWriteBuffer {
  /** Version assigned to every value that this entry writes. */
  readonly #version: number;
  readonly #previous: PreviousValues;
  readonly #writes = new Map<string, BufferedWrite>();
  readonly #mounts = new Map<string, WritableState>();
  readonly #keys: FullKeyTable;
  readonly #undo: UndoRecord[] = [];
  #savepoint: number | undefined;
  #work = 0;
  #workAtYield = 0;

  constructor(version: number, state: PreviousState, keys: FullKeyTable) {
    this.#keys = keys;
    this.#version = version;
    this.#previous = new PreviousValues(state, (value) => this.countWork(value));
  }

  /**
   * The number of keys read, loaded, written or stored so far, plus the KiB of the values.
   * A rollback does not reduce it. It only schedules work, and must never affect the state.
   */
  get work(): number {
    return this.#work;
  }

  /** Counts one operation on a value. */
  countWork(value: Uint8Array | undefined): void {
    this.#work += 1 + Math.floor((value?.length ?? 0) / bytesPerUnitOfWork);
  }

  /** Returns true once in `workBetweenYieldsMin` units, so that the loops over an ordinary entry's keys never yield. */
  takeYieldPoint(): boolean {
    if (this.#work < this.#workAtYield + workBetweenYieldsMin) return false;
    this.#workAtYield = this.#work;
    return true;
  }

  /** Loads the values that the open transaction replaces, one at a time. A deletion can replace a gigabyte. */
  *loadReplacedValues(): Generator<void, void> {
    for (let at = this.#savepoint ?? 0; at < this.#undo.length; at++) {
      const fullKey = this.#undo[at]?.fullKey;
      if (fullKey !== undefined) this.before(fullKey);
      if (this.takeYieldPoint()) yield;
    }
  }

  /** Begins a transaction. The previous transaction must have ended. */
  begin(): void {
    assert(this.#savepoint === undefined, 'the previous transaction is still open');
    this.#savepoint = this.#undo.length;
  }

  commit(): void {
    assert(this.#savepoint !== undefined, 'commit requires an open transaction');
    this.#savepoint = undefined;
  }

  /** Discards all writes since `begin`. */
  rollback(): void {
    assert(this.#savepoint !== undefined, 'rollback requires an open transaction');
    while (this.#undo.length > this.#savepoint) {
      const last = this.#undo.pop();
      if (last === undefined) break;
      if (last.before === undefined) this.#writes.delete(last.fullKey);
      else this.#writes.set(last.fullKey, last.before);
    }
    this.#savepoint = undefined;
  }

  /**
   * Returns a mount's writable state. `put` and `delete` validate keys and values against limits that are identical on
   * every node.
   */
  mount(mount: MountId): WritableState {
    const cached = this.#mounts.get(mount);
    if (cached !== undefined) return cached;
    const { prefix, getFullKey } = this.#keys.forMount(mount);
    const state: WritableState = {
      get: (key) => this.#read(getFullKey(key)),
      rewoundMs: (key) => readRewoundMs(this.mount(internalMountId), () => this.version(mount, key)),
      put: (key, value) => this.#put(mount, key, prefix + key, value),
      putNew: (key, value) => {
        const fullKey = prefix + key;
        // A key that this entry has deleted may still be stored.
        if (!this.#writes.has(fullKey)) this.#previous.assumeAbsent(fullKey);
        this.#put(mount, key, fullKey, value);
      },
      delete: (key) => this.#write(mount, key, prefix + key, undefined),
      wake: (key, atMs) => setJobRunTime(this.mount(internalMountId), { mount, key }, atMs),
      setCondition: (path, condition) => setMountCondition(this.mount(internalMountId), { mount, path }, condition),
    };
    this.#mounts.set(mount, state);
    return state;
  }

  /** Lists the selected keys that the open transaction has written, once each and in the order of their first write. */
  listTransactionChanges(isSelected: (mount: MountId, key: string) => boolean): readonly KeyChange[] {
    assert(this.#savepoint !== undefined, 'listing changes requires an open transaction');
    let changes: Map<string, KeyChange> | undefined;
    for (const { mount, key, fullKey, before } of this.#undo.slice(this.#savepoint)) {
      if (!isSelected(mount, key) || changes?.has(fullKey) === true) continue;
      changes ??= new Map();
      changes.set(fullKey, {
        mount,
        key,
        beforeBytes: before === undefined ? this.#previous.readBytes(fullKey) : before.value?.length,
        readBefore: () => (before === undefined ? this.#previous.readValue(fullKey) : before.value),
        after: this.#read(fullKey),
      });
    }
    return changes === undefined ? [] : [...changes.values()];
  }

  /** Returns a key's version, including this entry's writes, or 0 if the key is absent. */
  version(mount: MountId, key: string): number {
    const fullKey = this.#keys.forMount(mount).getFullKey(key);
    const written = this.#writes.get(fullKey);
    if (written !== undefined) return written.value === undefined ? 0 : this.#version;
    return this.before(fullKey)?.version ?? 0;
  }

  /** Returns the record that a key had before this entry. */
  before(fullKey: string): PreviousRecord | undefined {
    return this.#previous.find(fullKey);
  }

  /**
   * Returns the last write that this log entry made to each key. The map's keys include the namespace and mount prefix.
   */
  writes(): ReadonlyMap<string, BufferedWrite> {
    assert(this.#savepoint === undefined, 'the entry has an unfinished transaction');
    return this.#writes;
  }

  /** Lists the keys that this entry found absent and did not write, with their prefixes. */
  listAbsentKeys(): readonly string[] {
    const absent: string[] = [];
    for (const [fullKey, cell] of this.#previous.records)
      if (cell === undefined && !this.#writes.has(fullKey)) absent.push(fullKey);
    return absent;
  }

  #read(fullKey: string): Uint8Array | undefined {
    this.#work++;
    const written = this.#writes.get(fullKey);
    return written === undefined ? this.#previous.readValue(fullKey) : written.value;
  }

  #put(mount: MountId, key: string, fullKey: string, value: Uint8Array): void {
    if (value.length > stateValueBytesMax)
      throw new LockstepError(
        'too-large',
        `a state value must be at most ${stateValueBytesMax} bytes, got ${value.length}`,
      );
    this.#write(mount, key, fullKey, value);
  }

  #write(mount: MountId, key: string, fullKey: string, value: Uint8Array | undefined): void {
    validateStateKey(key);
    this.countWork(value);
    if (this.#savepoint !== undefined) this.#undo.push({ mount, key, fullKey, before: this.#writes.get(fullKey) });
    this.#writes.set(fullKey, { value });
  }
}
