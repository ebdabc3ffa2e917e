import type { MountCondition } from './mount-condition.ts';

/**
 * The read-only view of a mount's state that handlers receive. Keys are relative to the mount. A decision commits only
 * if every key that was passed to `get` or `version` is unchanged; see `read-set.ts` for the exceptions.
 */
export interface ReadableState {
  /**
   * Returns the value at `key`, or undefined. Callers must not modify the array. Repeated calls can return the same
   * array while the value is unchanged, which lets `memoizeParser` cache parsed results.
   */
  readonly get: (key: string) => Uint8Array | undefined;
  /** Returns the log index of the last write to `key`, or 0 if it is absent, as of the handler's first read. */
  readonly version: (key: string) => number;
  /**
   * Returns how far the cluster time has been set back since `key` was written, in milliseconds. Subtract it from the
   * value's times before comparing or storing them again, as `readTimedRecord` does.
   */
  readonly rewoundMs: (key: string) => number;
  /** Lists up to `limit` keys with `prefix` in byte order, starting at `from` (inclusive). Not available in apply. */
  readonly keys: (range: KeyRange) => Promise<readonly string[]>;
}

/** A range of up to `limit` keys that share `prefix`. `from` is a full key, and is inclusive. */
export interface KeyRange {
  readonly prefix: string;
  readonly from?: string;
  readonly limit: number;
}

/**
 * Read and write access to a mount's storage. Only an engine's `apply` function receives it. Listing keys is not
 * supported.
 */
export interface WritableState {
  readonly get: (key: string) => Uint8Array | undefined;
  readonly rewoundMs: ReadableState['rewoundMs'];
  readonly put: (key: string, value: Uint8Array) => void;
  /**
   * Like `put`, for a key that is certainly absent, such as an index key with the ID of a record that `get` has just
   * found absent. It saves the database read with which `put` finds the value that it replaces.
   * If the key is stored, the state digest becomes wrong, and every node reports corruption.
   */
  readonly putNew: (key: string, value: Uint8Array) => void;
  readonly delete: (key: string) => void;
  /**
   * Sets a timer that calls the engine's `due` handler with `key` at `atMs` (epoch milliseconds), replacing any earlier
   * timer for that key. Pass undefined to cancel it. No value has to be stored at the key.
   */
  readonly wake: (key: string, atMs: number | undefined) => void;
  /**
   * Reports that a part of the mount needs an operator. Metrics and `lockstep doctor` then find it without reading
   * every namespace. Pass undefined to clear the condition. Disabling the mount clears all of them.
   *
   * @param path - The API path, relative to the mount, whose response explains the condition. A mount must use a small,
   * bounded number of paths.
   */
  readonly setCondition: (path: string, condition: MountCondition | undefined) => void;
}

/** A zero-length value, for storage keys whose presence alone carries the information, such as index entries. */
export const emptyValue: Uint8Array = new Uint8Array(0);

/**
 * Caches a parser's results by the identity of the input array, so that a value is parsed again after it changes.
 *
 * @example
 * const decodeRole = memoizeParser(roleCodec.decode);
 */
export function memoizeParser<T extends object>(parse: (bytes: Uint8Array) => T): (bytes: Uint8Array) => T {
  const cache = new WeakMap<Uint8Array, T>();
  return (bytes) => {
    const cached = cache.get(bytes);
    if (cached !== undefined) return cached;
    const parsed = parse(bytes);
    cache.set(bytes, parsed);
    return parsed;
  };
}
