import type { KeyRange, ReadableState, WritableState } from '../state.ts';
import { sumRewindsSince } from '../cluster-time.ts';
import type { TimeRewind } from '../log.generated.ts';

interface VersionedValue {
  readonly value: Uint8Array;
  readonly version: number;
}

/**
 * An in-memory mount state with the same semantics as the persistent one, for engine tests and the simulator.
 *
 * @example
 * const state = new MemoryState();
 * state.transact(7, (writable) => writable.put('a', Buffer.from('one')));
 * state.readable.version('a'); // 7
 */
export class MemoryState {
  readonly #values = new Map<string, VersionedValue>();
  readonly #schedule = new Map<string, number>();
  /** The rewinds of the cluster time, oldest first. */
  rewinds: readonly TimeRewind[] = [];

  readonly readable: ReadableState = {
    get: (key) => this.#values.get(key)?.value,
    version: (key) => this.#values.get(key)?.version ?? 0,
    rewoundMs: (key) => sumRewindsSince(this.rewinds, this.readable.version(key)),
    keys: (range) => Promise.resolve(this.#keys(range)),
  };

  #keys({ prefix, from, limit }: KeyRange): readonly string[] {
    const start = Buffer.from(from ?? prefix);
    return [...this.#values.keys()]
      .filter((key) => key.startsWith(prefix))
      .map((key) => Buffer.from(key))
      .filter((key) => Buffer.compare(key, start) >= 0)
      .sort((a, b) => Buffer.compare(a, b))
      .slice(0, limit)
      .map((key) => key.toString());
  }

  /** Runs `apply` atomically at a log index. If it throws, its writes are discarded. */
  transact<R>(index: number, apply: (state: WritableState) => R): R {
    const writes = new Map<string, Uint8Array | undefined>();
    const wakes = new Map<string, number | undefined>();
    const result = apply({
      get: (key) => (writes.has(key) ? writes.get(key) : this.#values.get(key)?.value),
      rewoundMs: (key) => (writes.has(key) ? 0 : this.readable.rewoundMs(key)),
      put: (key, value) => void writes.set(key, value),
      putNew: (key, value) => void writes.set(key, value),
      delete: (key) => void writes.set(key, undefined),
      wake: (key, atMs) => void wakes.set(key, atMs),
      // Only a server reads conditions.
      setCondition: () => {},
    });
    for (const [key, atMs] of wakes) {
      if (atMs === undefined) this.#schedule.delete(key);
      else this.#schedule.set(key, atMs);
    }
    for (const [key, value] of writes) {
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, { value, version: index });
    }
    return result;
  }

  /** Returns the keys whose timers (set with `wake`) have expired at `nowMs`, earliest first. */
  due(nowMs: number): readonly string[] {
    const due = [...this.#schedule].filter(([, atMs]) => atMs <= nowMs);
    return due.sort(([a, aMs], [b, bMs]) => aMs - bMs || (a < b ? -1 : 1)).map(([key]) => key);
  }

  /** Moves each timer to the time that `move` returns. */
  moveTimers(move: (key: string, atMs: number) => number): void {
    for (const [key, atMs] of this.#schedule) this.#schedule.set(key, move(key, atMs));
  }

  /** Returns the time for which `key` is scheduled, or undefined if it is not scheduled. */
  wakesAt(key: string): number | undefined {
    return this.#schedule.get(key);
  }

  get size(): number {
    return this.#values.size;
  }

  /** Returns all key-value pairs in byte order. */
  entries(): readonly (readonly [string, Uint8Array])[] {
    return this.#keys({ prefix: '', limit: Number.MAX_SAFE_INTEGER }).map((key) => [
      key,
      this.#values.get(key)?.value ?? new Uint8Array(0),
    ]);
  }
}
