import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { getRootCauseMessage, isLevelDbCorruption } from '@lockstep/core/log/leveldb-error';
import type { StateDigestAtIndex } from '@lockstep/core/peers/node-report';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { type CipherAndHasherProvider, scanState } from './scan-state.ts';
import { CorruptionMarker } from './corruption-marker.ts';
import type { DigestKeys } from './digest-verifier.ts';
import { decodeStateDigestIfCurrent, type StateDatabase, type StateMetadata } from './state-directory.ts';
import { StateHash } from './state-hash.ts';
import { appliedIndexStorageKey, stateDigestStorageKey } from './state-key.ts';
import { appliedIndexRecordCodec } from './state-records.ts';
import type { VersionedValue } from './stored-value.ts';

/** Rate limiter that a state scan awaits after each chunk. The result determines whether the scan continues. */
export type ScanThrottle = (bytes: number) => Promise<'continue' | 'stop'>;

export interface StateIntegrityTrackerOptions {
  readonly directory: string;
  readonly values: () => RecordSealer | undefined;
  readonly hashKey: () => KeyObject | undefined;
  readonly onCorruption: (reason: string) => void;
  /** Flushes queued writes and returns the active database. */
  readonly flush: () => Promise<StateDatabase>;
  /** Called when a scan has computed a missing state digest. The callback should store the digest. */
  readonly onDigestKnown: () => void;
}

/** Tracks the state's incremental digest and any detected corruption. */
export class StateIntegrityTracker {
  readonly #options: StateIntegrityTrackerOptions;
  readonly #marker: CorruptionMarker;
  #hash: StateHash;

  constructor(options: StateIntegrityTrackerOptions, metadata: StateMetadata) {
    this.#options = options;
    this.#marker = new CorruptionMarker(options.directory);
    this.#hash = new StateHash(metadata);
  }

  /** Reason that the state is corrupt and must be replaced, or undefined if it is usable. */
  get corruption(): string | undefined {
    return this.#marker.reason;
  }

  /** State digest after the last entry, if known. */
  get digest(): Buffer | undefined {
    return this.#hash.digest;
  }

  get isDigestKnown(): boolean {
    return this.#hash.isKnown;
  }

  /** Marks the state as corrupt. It stays unusable, even across restarts, until it is replaced. */
  markCorrupt(reason: string): void {
    if (this.#marker.mark(reason)) this.#options.onCorruption(reason);
  }

  /** Reports whether a read error indicates corruption. If so, also marks the state as corrupt. */
  markIfCorruptionError(error: unknown): boolean {
    if (!isLevelDbCorruption(error) && !(error instanceof LockstepError && error.code === 'corrupt')) return false;
    this.markCorrupt(getRootCauseMessage(error));
    return true;
  }

  /** Throws `unavailable` if the state is corrupt. */
  throwIfCorrupt(): void {
    this.#marker.throwIfMarked();
  }

  /** Updates the digest for one write. Call `finishEntry` after the entry's last write. */
  recordChange(
    key: KeyObject,
    fullKey: string,
    change: { before: VersionedValue | undefined; after: VersionedValue | undefined },
  ): void {
    this.#hash.recordChange(key, fullKey, change);
  }

  finishEntry(index: number): void {
    this.#hash.finishEntry(index);
  }

  /**
   * Returns a recent state digest and its log index, for comparison with peers. Returns undefined if the digest is
   * unknown or the state is corrupt.
   */
  checkpoint(): StateDigestAtIndex | undefined {
    return this.#marker.reason === undefined ? this.#hash.checkpoint() : undefined;
  }

  /** Returns the state digest as of a recent log index, or undefined if that digest is unavailable. */
  digestAt(index: number): Uint8Array | undefined {
    return this.#marker.reason === undefined ? this.#hash.digestAt(index) : undefined;
  }

  /** Resets the digest and clears the corruption marker after a verified state is durably installed. */
  reset(metadata: StateMetadata): void {
    this.#hash.wipeKey();
    this.#hash = new StateHash(metadata);
    this.#marker.clear();
  }

  /** Wipes the secret key used for state digests. Called when the node is sealed. */
  wipeKey(): void {
    this.#hash.wipeKey();
  }

  /** Returns the cipher and hasher for a scan, or undefined while the node is sealed. */
  readonly keys: CipherAndHasherProvider = () => {
    const [sealer, key] = [this.#options.values(), this.#options.hashKey()];
    return sealer === undefined || key === undefined ? undefined : { sealer, hasher: this.#hash.getHasher(key) };
  };

  /** Returns the keys for a scan in another thread, or undefined while the node is sealed. */
  exportKeys(): DigestKeys | undefined {
    const [sealer, hashKey] = [this.#options.values(), this.#options.hashKey()];
    return sealer === undefined || hashKey === undefined ? undefined : { values: sealer.exportKeys(), hashKey };
  }

  /**
   * Verifies the whole state on disk against the incremental digest, or computes the digest if it is unknown. Marks the
   * state as corrupt on a mismatch or decryption failure.
   *
   * @returns False if the scan did not finish, because the node is sealed, `throttle` stopped it or the state was
   * replaced.
   */
  async scan(throttle: ScanThrottle): Promise<boolean> {
    const { keys } = this;
    if (keys() === undefined || this.corruption !== undefined) return false;
    const hash = this.#hash;
    const database = await this.#options.flush();
    const view = database.snapshot();
    try {
      const index = appliedIndexRecordCodec.decode(
        database.getSync(appliedIndexStorageKey, { snapshot: view }) ?? new Uint8Array(0),
      );
      const changes = hash.changesAt(index);
      const expected = decodeStateDigestIfCurrent(database.getSync(stateDigestStorageKey, { snapshot: view }), index);
      const actual = await scanState({ database, view, keys, throttle });
      if (actual === undefined || changes === undefined || hash !== this.#hash) return false;
      if (expected !== undefined && !actual.equals(expected))
        this.markCorrupt(`at entry ${index} the data on disk differs from what was written`);
      else if (!hash.isKnown) {
        hash.applyScanResult(actual, changes);
        this.#options.onDigestKnown();
      }
      return true;
    } catch (error) {
      // Ignore the error if the database was replaced during the scan. The replacement closes the old database.
      if (hash !== this.#hash) return false;
      if (!this.markIfCorruptionError(error)) throw error;
      return true;
    } finally {
      await view.close();
    }
  }
}
