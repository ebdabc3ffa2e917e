import type { MountId } from './ids.ts';
import type { KeyRange, ReadableState, WritableState } from './state.ts';

interface Write {
  readonly step: number;
  readonly value: Uint8Array | undefined;
}

/** Writes that exist only in memory, over the node's state. They belong to ascending steps, and each step can be read. */
export class StateOverlay {
  /** Counts the reads of overwritten keys. Work that leaves it unchanged has the same result without the overlay. */
  hits = 0;
  /** The size of all written keys and values. */
  bytes = 0;
  readonly #base: { readonly state: (mount: MountId) => ReadableState };
  readonly #writes = new Map<MountId, Map<string, Write[]>>();

  constructor(base: { readonly state: (mount: MountId) => ReadableState }) {
    this.#base = base;
  }

  hasWrites(mount: MountId): boolean {
    return this.#writes.has(mount);
  }

  /** Returns a mount's state after `step`. */
  read(mount: MountId, step = Infinity): ReadableState {
    const base = this.#base.state(mount);
    const writes = this.#writes.get(mount);
    if (writes === undefined) return base;
    const find = (key: string): Write | undefined => {
      const write = writes.get(key)?.findLast((one) => one.step <= step);
      if (write !== undefined) this.hits++;
      return write;
    };
    const get = (key: string): Uint8Array | undefined => (find(key) ?? { value: base.get(key) }).value;
    const listKeys = async ({ prefix, from = prefix, limit }: KeyRange): Promise<readonly string[]> => {
      const written = [...writes.keys()].filter((key) => key.startsWith(prefix) && key >= from);
      const stored = await base.keys({ prefix, from, limit: limit + written.length });
      const present = [...new Set([...stored, ...written])].filter((key) => !writes.has(key) || get(key) !== undefined);
      return present.sort().slice(0, limit);
    };
    return {
      get,
      version: (key) => {
        const write = find(key);
        if (write === undefined) return base.version(key);
        return write.value === undefined ? 0 : Number.MAX_SAFE_INTEGER - write.step;
      },
      rewoundMs: (key) => (find(key) === undefined ? base.rewoundMs(key) : 0),
      keys: listKeys,
    };
  }

  /** Returns the state for applying the facts of `step`. */
  write(mount: MountId, step: number): WritableState {
    const writes = this.#writes.get(mount) ?? new Map<string, Write[]>();
    this.#writes.set(mount, writes);
    const put = (key: string, value?: Uint8Array): void => {
      this.bytes += key.length + (value?.length ?? 0);
      writes.set(key, [...(writes.get(key) ?? []), { step, value }]);
    };
    return { ...this.read(mount), put, delete: put, wake: () => {}, setCondition: () => {} };
  }
}
