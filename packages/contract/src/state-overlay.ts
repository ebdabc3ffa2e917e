import type { MountId } from './ids.ts';
import { deriveState, ignoreConflicts } from './read-set.ts';
import type { KeyRange, ReadableState, WritableState } from './state.ts';

interface Write {
  readonly step: number;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  readonly version: number;
}

/**
 * Uncommitted writes, held in memory over the stored state. Writes belong to ascending steps, and the state after each
 * step can be read. A read set records the stored version of each key that is read, even of an overwritten one, because
 * its new value may derive from the stored value. `Mount` is `void` for an overlay of one mount.
 */
export class StateOverlay<Mount = MountId> {
  /** Counts the reads of overwritten keys. Work that leaves it unchanged has the same result without the overlay. */
  hits = 0;
  /** The size of all written keys and values. */
  bytes = 0;
  readonly #getStored: (mount: Mount) => ReadableState;
  readonly #tracksWrittenKeys: boolean;
  readonly #writes = new Map<Mount, Map<string, Write[]>>();
  /** Counts down, so that no version equals a log index. */
  #version = Number.MAX_SAFE_INTEGER;

  /** @param options.ignoresConflicts - Why overwritten keys may change before the commit. They are then not tracked. */
  constructor(
    base: { readonly state: (mount: Mount) => ReadableState },
    options?: { readonly ignoresConflicts: string | undefined },
  ) {
    this.#getStored = (mount) => base.state(mount);
    this.#tracksWrittenKeys = options?.ignoresConflicts === undefined;
  }

  hasWrites(mount: Mount): boolean {
    return this.#writes.has(mount);
  }

  /** Returns a mount's state after `step`. Before the mount's first `write`, the result is the stored state itself. */
  read(mount: Mount, step = Infinity): ReadableState {
    const writes = this.#writes.get(mount);
    if (writes === undefined) return this.#getStored(mount);
    return deriveState(this.#getStored(mount), (stored) => {
      const find = (key: string): Write | undefined => {
        const write = writes.get(key)?.findLast((one) => one.step <= step);
        if (write !== undefined) this.hits++;
        return write;
      };
      const track = (key: string): Write | undefined => {
        const write = find(key);
        if (write !== undefined && this.#tracksWrittenKeys) stored.version(key);
        return write;
      };
      const keys = async ({ prefix, from = prefix, limit }: KeyRange): Promise<readonly string[]> => {
        const found = [...writes.keys()].filter(
          (key) => key.startsWith(prefix) && compareKeys(key, from) >= 0 && find(key)?.value !== undefined,
        );
        for (let next = from, wanted = found.length + limit; found.length < wanted;) {
          const page = await stored.keys({ prefix, from: next, limit });
          for (const key of page) if (find(key) === undefined) found.push(key);
          if (page.length < limit) break;
          next = `${page.at(-1)}\0`;
        }
        return found.sort(compareKeys).slice(0, limit);
      };
      return {
        get: (key) => (track(key) ?? { value: stored.get(key) }).value,
        version: (key) => track(key)?.version ?? stored.version(key),
        rewoundMs: (key) => (find(key) === undefined ? stored.rewoundMs(key) : 0),
        keys,
      };
    });
  }

  /**
   * Returns the state for applying the facts of `step`. It discards timers and conditions, which handlers cannot read.
   */
  write(mount: Mount, step = 0): WritableState {
    const writes = this.#writes.get(mount) ?? new Map<string, Write[]>();
    this.#writes.set(mount, writes);
    const put = (key: string, value?: Uint8Array): void => {
      this.bytes += key.length + (value?.length ?? 0);
      const earlier = writes.get(key)?.filter((one) => one.step < step) ?? [];
      writes.set(key, [...earlier, { step, value, version: value === undefined ? 0 : this.#version-- }]);
    };
    const { get, rewoundMs } = ignoreConflicts(this.read(mount), 'apply repeats these reads at the commit');
    return { get, rewoundMs, put, putNew: put, delete: (key) => put(key), wake: () => {}, setCondition: () => {} };
  }
}

function compareKeys(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
