import type { KeyRange } from '@lockstep/contract/state';

/** Maximum characters of the ranges and keys in the cache. The leader's periodic scans need a small part of it. */
export const listCacheCharactersMax: number = 1024 * 1024;
/** The memory of an entry or a key beside its text, in characters. */
const overheadCharacters = 32;

interface Results {
  readonly byRange: Map<string, readonly string[]>;
  characters: number;
}

/**
 * Keeps the results of a database's lists until its next write. The leader's tasks list the same ranges every second,
 * and on an idle node each list would wake the database's thread.
 */
export class ListCache {
  /** Undefined during a write, when a list may or may not see it. */
  #results: Results | undefined = { byRange: new Map(), characters: 0 };

  /** Returns the keys in `range`. Calls `read` at once unless they are cached. */
  async list(range: KeyRange, read: () => Promise<readonly string[]>): Promise<readonly string[]> {
    // If a write starts during the read, the result goes into a cache that has been discarded.
    const results = this.#results;
    if (results === undefined) return await read();
    const { prefix, from = prefix, limit } = range;
    const name = `${limit} ${prefix.length} ${prefix}${from}`;
    const cached = results.byRange.get(name);
    if (cached !== undefined) return cached;
    const keys = await read();
    const characters = keys.reduce(
      (sum, key) => sum + key.length + overheadCharacters,
      name.length + overheadCharacters,
    );
    if (characters > listCacheCharactersMax / 2) return keys;
    if (results.characters + characters > listCacheCharactersMax) {
      results.byRange.clear();
      results.characters = 0;
    }
    results.byRange.set(name, keys);
    results.characters += characters;
    return keys;
  }

  /** Discards all results, and keeps none until `resume`. Call it before a write starts. */
  suspend(): void {
    this.#results = undefined;
  }

  /** Call it once the write has ended. */
  resume(): void {
    this.#results = { byRange: new Map(), characters: 0 };
  }
}
