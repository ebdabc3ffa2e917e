import { LRUCache } from 'lru-cache';

/** `get` and `set` mark an entry as used, and `peek` does not. */
export type LruCache<V extends {}> = Pick<LRUCache<string, V>, 'clear' | 'delete' | 'entries' | 'get' | 'peek' | 'set'>;

/**
 * Returns a cache that evicts its least recently used entry when it exceeds `entriesMax`, a positive integer.
 * Clients can force evictions, so do not use it for replay protection or rate limits, or in `apply`.
 */
export function createLruCache<V extends {}>(entriesMax: number): LruCache<V> {
  // The `max` option would allocate every slot at once, for each mount or workload.
  return new LRUCache<string, V>({ maxSize: entriesMax, sizeCalculation: () => 1 });
}
