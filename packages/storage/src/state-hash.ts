import type { KeyObject } from 'node:crypto';
import type { StateCheckpoint } from '@lockstep/core/peers/node-report';
import { digestBytes, ElementHash, toggleAll } from './element-hash.ts';
import { digestsKept } from './limits.ts';
import type { StoredCell } from './stored-value.ts';

/**
 * Maintains the digest of the whole state incrementally: each write removes the old record's hash and adds the new one.
 * If the initial digest is unknown, as after an upgrade or restore, changes accumulate until a scan supplies it.
 */
export class StateHash {
  #element: ElementHash | undefined;
  /** State digest after the last entry. While the initial digest is unknown, it covers only the changes. */
  readonly #digest: Buffer = Buffer.alloc(digestBytes);
  #isKnown: boolean;
  #applied: number;
  /** Ring buffer of the digests after recent entries, by log index. */
  readonly #recent: Buffer = Buffer.alloc(digestsKept * digestBytes);
  #recentFrom: number;
  /** Applied indexes at the last two checkpoints. */
  #checkpointed: readonly [number, number];

  constructor(stored: { readonly digest: Uint8Array | undefined; readonly applied: number }) {
    this.#isKnown = stored.digest !== undefined;
    if (stored.digest !== undefined) this.#digest.set(stored.digest);
    this.#applied = stored.applied;
    this.#recentFrom = stored.applied;
    this.#checkpointed = [stored.applied, stored.applied];
    this.#remember();
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** State digest after the last entry, if known. */
  get digest(): Buffer | undefined {
    return this.#isKnown ? Buffer.from(this.#digest) : undefined;
  }

  /** Updates the digest for one write. `key` is the cluster's digest key. */
  change(key: KeyObject, fullKey: string, of: { before: StoredCell | undefined; after: StoredCell | undefined }): void {
    const element = this.elementUnder(key);
    if (of.before !== undefined) element.toggle(this.#digest, fullKey, of.before);
    if (of.after !== undefined) element.toggle(this.#digest, fullKey, of.after);
  }

  elementUnder(key: KeyObject): ElementHash {
    if (this.#element?.isOf(key) !== true) {
      this.#element?.wipe();
      this.#element = new ElementHash(key);
    }
    return this.#element ?? new ElementHash(key);
  }

  /** Records the digest after all writes of the entry at `index`. */
  entryEnds(index: number): void {
    this.#applied = index;
    if (index - this.#recentFrom >= digestsKept) this.#recentFrom = index - digestsKept + 1;
    this.#remember();
  }

  /** Returns the digest after entry `index`, or undefined if it is unknown or outside the retained range. */
  digestAt(index: number): Uint8Array | undefined {
    return this.#isKnown ? this.changesAt(index) : undefined;
  }

  /** Returns the accumulated hash after entry `index`, even if the initial digest is unknown. */
  changesAt(index: number): Buffer | undefined {
    if (index < this.#recentFrom || index > this.#applied) return undefined;
    const at = (index % digestsKept) * digestBytes;
    return Buffer.from(this.#recent.subarray(at, at + digestBytes));
  }

  /**
   * Derives the unknown initial digest from a scan. `digest` is the scan result, and `changes` is `changesAt` for the
   * scanned index.
   */
  found(digest: Uint8Array, changes: Uint8Array): void {
    if (this.#isKnown) return;
    const base = Buffer.from(digest);
    toggleAll(base, changes);
    toggleAll(this.#digest, base);
    for (let index = this.#recentFrom; index <= this.#applied; index++) {
      const at = (index % digestsKept) * digestBytes;
      toggleAll(this.#recent.subarray(at, at + digestBytes), base);
    }
    this.#isKnown = true;
  }

  /**
   * Returns a digest to compare with peers. Among the entries of the last two checkpoint intervals, picks the index
   * divisible by the largest power of two, so that nodes at slightly different indexes often pick the same one.
   */
  checkpoint(): StateCheckpoint | undefined {
    const [from] = this.#checkpointed;
    this.#checkpointed = [this.#checkpointed[1], this.#applied];
    if (!this.#isKnown) return undefined;
    const index = roundest(Math.max(from, this.#recentFrom - 1), this.#applied);
    const digest = this.digestAt(index);
    return digest === undefined ? undefined : { index, digest };
  }

  /** Wipes the digest key when the node is sealed. */
  forgetKey(): void {
    this.#element?.wipe();
    this.#element = undefined;
  }

  #remember(): void {
    this.#recent.set(this.#digest, (this.#applied % digestsKept) * digestBytes);
  }
}

/**
 * Returns the index in (from, through] that is divisible by the largest power of two, or `through` if the range is
 * empty.
 */
export function roundest(from: number, through: number): number {
  if (from >= through) return through;
  let step = 1;
  while (Math.floor(through / (2 * step)) * (2 * step) > from) step *= 2;
  return Math.floor(through / step) * step;
}
