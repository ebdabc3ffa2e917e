import { LockstepError } from '@lockstep/contract/errors';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { plaintextCacheBytesMax } from './limits.ts';
import { absentValueMarker, PlaintextCache } from './plaintext-cache.ts';
import { createCorruptStateError } from './corruption-marker.ts';
import { isCorruptionError } from './state-database.ts';
import { decryptStateValue, type VersionedValue } from './stored-value.ts';

export interface StateValueReaderOptions {
  /** Returns the cipher for state values, or undefined while the node is sealed. */
  readonly values: () => RecordSealer | undefined;
  /** Returns the encrypted value of a key, including writes that are still queued. */
  readonly readStored: (fullKey: string) => Uint8Array | undefined;
  /** Called when a stored value fails its integrity check. It may throw a more specific error than the default. */
  readonly onCorruption: (reason: string) => void;
  /** Defaults to `plaintextCacheBytesMax`. */
  readonly cacheBytesMax?: number;
}

/** Decrypts and caches stored values, and reports corruption. */
export class StateValueReader {
  readonly #options: StateValueReaderOptions;
  readonly #cache: PlaintextCache;

  constructor(options: StateValueReaderOptions) {
    this.#options = options;
    this.#cache = new PlaintextCache(options.cacheBytesMax ?? plaintextCacheBytesMax);
  }

  /**
   * Returns a decrypted value. Unlike `load`, also caches misses, because request handlers repeatedly look up the same
   * missing keys.
   */
  read(fullKey: string): VersionedValue | undefined {
    return this.#load(fullKey, 'add-even-if-absent');
  }

  /**
   * Returns a decrypted value. Throws `sealed` on a sealed node. If decryption fails, reports corruption and throws
   * `unavailable`.
   */
  load(fullKey: string, cache: 'add' | 'bypass'): VersionedValue | undefined {
    return this.#load(fullKey, cache);
  }

  /** Caches that a key has no value. */
  markAbsent(fullKey: string): void {
    if (this.#cache.get(fullKey) === undefined) this.#cache.add(fullKey, absentValueMarker);
  }

  onWrite(fullKey: string, cell: VersionedValue | undefined): void {
    this.#cache.onWrite(fullKey, cell);
  }

  evictIdle(): void {
    this.#cache.evictIdle();
  }

  clear(): void {
    this.#cache.clear();
  }

  #load(fullKey: string, cache: 'add' | 'add-even-if-absent' | 'bypass'): VersionedValue | undefined {
    const sealer = this.#options.values();
    if (sealer === undefined) throw new LockstepError('sealed', 'this node is sealed');
    const cached = this.#cache.get(fullKey);
    if (cached !== undefined) return cached === absentValueMarker ? undefined : cached;
    if (!fullKey.isWellFormed()) return undefined;
    const cell = this.#open(sealer, fullKey);
    if (cache === 'bypass') return cell;
    if (cell !== undefined || cache === 'add-even-if-absent') this.#cache.add(fullKey, cell ?? absentValueMarker);
    return cell;
  }

  #open(sealer: RecordSealer, fullKey: string): VersionedValue | undefined {
    let stored: Uint8Array | undefined;
    try {
      stored = this.#options.readStored(fullKey);
      return stored === undefined ? undefined : decryptStateValue(sealer, fullKey, stored);
    } catch (cause) {
      const isUndecryptable = stored !== undefined && cause instanceof LockstepError && cause.code === 'internal';
      // Rethrow I/O errors: they indicate a failing disk rather than one corrupt value.
      if (!isUndecryptable && !isCorruptionError(cause)) throw cause;
      const reason = isCorruptionError(cause) ? cause.message : 'a stored value failed its integrity check';
      this.#options.onCorruption(reason);
      throw createCorruptStateError(reason, { cause });
    }
  }
}
