import { LockstepError } from '@lockstep/contract/errors';
import { isCorruption } from '@lockstep/core/log/leveldb-error';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { cacheBytesMax } from './limits.ts';
import { absentCell, PlaintextCache } from './plaintext-cache.ts';
import { damagedState } from './state-damage.ts';
import { openCell, type StoredCell } from './stored-value.ts';

export interface CellReaderOptions {
  /** Returns the cipher for state values, or undefined while the node is sealed. */
  readonly values: () => RecordSealer | undefined;
  /** Returns the encrypted value of a key, including writes that are still queued. */
  readonly stored: (fullKey: string) => Uint8Array | undefined;
  /** Called when a stored value fails its integrity check. */
  readonly onDamaged: (why: string) => void;
}

/** Decrypts and caches stored values, and reports corruption. */
export class CellReader {
  readonly #options: CellReaderOptions;
  readonly #cache = new PlaintextCache(cacheBytesMax);

  constructor(options: CellReaderOptions) {
    this.#options = options;
  }

  /**
   * Reads a value like `load`, but also caches misses. Handlers look up the same missing keys repeatedly, whereas apply
   * checks a new key only once.
   */
  read(fullKey: string): StoredCell | undefined {
    const cell = this.load(fullKey);
    if (cell === undefined && this.#cache.get(fullKey) === undefined) this.#cache.add(fullKey, absentCell);
    return cell;
  }

  /**
   * Returns a decrypted value. Throws `sealed` on a sealed node. If decryption fails, reports corruption and throws
   * `unavailable`.
   */
  load(fullKey: string): StoredCell | undefined {
    const sealer = this.#options.values();
    if (sealer === undefined) throw new LockstepError('sealed', 'this node is sealed');
    const cached = this.#cache.get(fullKey);
    if (cached !== undefined) return cached === absentCell ? undefined : cached;
    if (!fullKey.isWellFormed()) return undefined;
    const cell = this.#open(sealer, fullKey);
    if (cell !== undefined) this.#cache.add(fullKey, cell);
    return cell;
  }

  written(fullKey: string, cell: StoredCell | undefined): void {
    this.#cache.written(fullKey, cell);
  }

  clear(): void {
    this.#cache.clear();
  }

  #open(sealer: RecordSealer, fullKey: string): StoredCell | undefined {
    try {
      const stored = this.#options.stored(fullKey);
      return stored === undefined ? undefined : openCell(sealer, fullKey, stored);
    } catch (cause) {
      // Rethrow I/O errors: they indicate a failing disk rather than one corrupt value.
      if (!isCorruption(cause) && !(cause instanceof LockstepError && cause.code === 'internal')) throw cause;
      const why = 'a stored value failed its integrity check';
      this.#options.onDamaged(why);
      throw damagedState(why, cause);
    }
  }
}
