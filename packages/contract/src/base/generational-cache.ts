/**
 * An approximate LRU cache made of two maps. When the newer map reaches `generationSize` entries, the older map is
 * discarded.
 *
 * Use it instead of one map for a cache with frequent evictions. Deleting from a long-lived map keeps the entries
 * reachable until V8's next major collection, because each discarded hash table points to its successor.
 */
export class GenerationalCache<V> {
  readonly #generationSize: number;
  #young = new Map<string, V>();
  #old = new Map<string, V>();

  constructor(generationSize: number) {
    this.#generationSize = generationSize;
  }

  get(key: string): V | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old !== undefined) this.set(key, old);
    return old;
  }

  set(key: string, value: V): void {
    this.#young.set(key, value);
    if (this.#young.size < this.#generationSize) return;
    this.#old = this.#young;
    this.#young = new Map();
  }

  /** Deletes a key and returns whether it was present. */
  delete(key: string): boolean {
    const wasOld = this.#old.delete(key);
    return this.#young.delete(key) || wasOld;
  }
}
