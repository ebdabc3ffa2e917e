import type { KeyObject } from 'node:crypto';
import type { StateDigestAtIndex } from '@lockstep/core/peers/node-report';
import { digestBytes, StateRecordHasher, xorDigest } from './state-record-hasher.ts';
import type { VersionedValue } from './stored-value.ts';

/**
 * Number of recent entries whose state digest is retained. Covers one second at peak load, so that nodes at slightly
 * different indexes can compare digests.
 */
export const recentStateDigestsMax = 4096;

/** A record's part of the state digest, from `hashRecord`. */
export interface HashedRecord {
  readonly hash: Uint8Array;
}

/** The record of a key before and after a write. */
export interface RecordChange {
  readonly before: VersionedValue | HashedRecord | undefined;
  readonly after: VersionedValue | undefined;
}

/**
 * Maintains the digest of the whole state incrementally: each write removes the old record's hash and adds the new one.
 * If the initial digest is unknown, as after a restore, changes accumulate until a scan supplies it.
 */
export class StateHash {
  #hasher: StateRecordHasher | undefined;
  /**
   * State digest after the last applied entry. If the starting digest is unknown, this holds only the hash of later
   * writes.
   */
  readonly #digest: Buffer = Buffer.alloc(digestBytes);
  /** Hash of the writes of the unfinished entry. */
  readonly #changes: Buffer = Buffer.alloc(digestBytes);
  #isKnown: boolean;
  #applied: number;
  /** Ring buffer of the digests after recent entries, by log index. */
  readonly #recent: Buffer = Buffer.alloc(recentStateDigestsMax * digestBytes);
  #recentFrom: number;
  /** Applied log index at each of the last two calls to `checkpoint()`. */
  #checkpointed: readonly [number, number];

  constructor(stored: { readonly digest: Uint8Array | undefined; readonly applied: number }) {
    this.#isKnown = stored.digest !== undefined;
    if (stored.digest !== undefined) this.#digest.set(stored.digest);
    this.#applied = stored.applied;
    this.#recentFrom = stored.applied;
    this.#checkpointed = [stored.applied, stored.applied];
    this.#recordRecentDigest();
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** State digest after the last entry, if known. */
  get digest(): Buffer | undefined {
    return this.#isKnown ? Buffer.from(this.#digest) : undefined;
  }

  /**
   * Hashes one write of the next entry. `key` is the cluster's secret hashing key, and `fullKey` is the storage
   * key.
   */
  recordChange(key: KeyObject, fullKey: string, { before, after }: RecordChange): void {
    const hasher = this.#getHasher(key);
    if (after !== undefined) hasher.toggle(this.#changes, fullKey, after);
    if (before === undefined) return;
    if ('hash' in before) xorDigest(this.#changes, before.hash);
    else hasher.toggle(this.#changes, fullKey, before);
  }

  /** Returns a record's part of the digest, without changing the digest. */
  hashRecord(key: KeyObject, fullKey: string, cell: VersionedValue): Uint8Array {
    const hash = new Uint8Array(digestBytes);
    this.#getHasher(key).toggle(hash, fullKey, cell);
    return hash;
  }

  #getHasher(key: KeyObject): StateRecordHasher {
    if (this.#hasher?.usesKey(key) !== true) {
      this.#hasher?.wipe();
      this.#hasher = new StateRecordHasher(key);
    }
    return this.#hasher ?? new StateRecordHasher(key);
  }

  discardChanges(): void {
    this.#changes.fill(0);
  }

  /** Records the digest after all writes of the entry at `index`. */
  finishEntry(index: number): void {
    xorDigest(this.#digest, this.#changes);
    this.discardChanges();
    this.#applied = index;
    if (index - this.#recentFrom >= recentStateDigestsMax) this.#recentFrom = index - recentStateDigestsMax + 1;
    this.#recordRecentDigest();
  }

  /** Returns the digest after entry `index`, or undefined if it is unknown or outside the retained range. */
  digestAt(index: number): Uint8Array | undefined {
    return this.#isKnown ? this.changesAt(index) : undefined;
  }

  /** Returns the accumulated hash after entry `index`, even if the initial digest is unknown. */
  changesAt(index: number): Buffer | undefined {
    if (index < this.#recentFrom || index > this.#applied) return undefined;
    const offset = (index % recentStateDigestsMax) * digestBytes;
    return Buffer.from(this.#recent.subarray(offset, offset + digestBytes));
  }

  /**
   * Sets the state digest from a full scan, unless the digest is already known.
   *
   * @param digest - The digest that the scan computed.
   * @param changes - The result of `changesAt` for the scanned log index. Used to account for writes during the scan.
   */
  applyScanResult(digest: Uint8Array, changes: Uint8Array): void {
    if (this.#isKnown) return;
    const base = Buffer.from(digest);
    xorDigest(base, changes);
    xorDigest(this.#digest, base);
    for (let index = this.#recentFrom; index <= this.#applied; index++) {
      const offset = (index % recentStateDigestsMax) * digestBytes;
      xorDigest(this.#recent.subarray(offset, offset + digestBytes), base);
    }
    this.#isKnown = true;
  }

  /**
   * Returns the digest at a recent log index, to compare with peers. Picks the recent index divisible by the largest
   * power of two, so that nodes at slightly different indexes often pick the same one.
   */
  checkpoint(): StateDigestAtIndex | undefined {
    const [from] = this.#checkpointed;
    this.#checkpointed = [this.#checkpointed[1], this.#applied];
    if (!this.#isKnown) return undefined;
    const index = chooseDigestCheckpointIndex(Math.max(from, this.#recentFrom - 1), this.#applied);
    const digest = this.digestAt(index);
    return digest === undefined ? undefined : { index, digest };
  }

  /** Wipes the secret key used for state digests. Called when the node is sealed. */
  wipeKey(): void {
    this.#hasher?.wipe();
    this.#hasher = undefined;
  }

  #recordRecentDigest(): void {
    this.#recent.set(this.#digest, (this.#applied % recentStateDigestsMax) * digestBytes);
  }
}

/**
 * Returns the index in (from, through] that is divisible by the largest power of two, or `through` if the range is
 * empty.
 */
export function chooseDigestCheckpointIndex(from: number, through: number): number {
  if (from >= through) return through;
  let step = 1;
  while (Math.floor(through / (2 * step)) * (2 * step) > from) step *= 2;
  return Math.floor(through / step) * step;
}
