import type { MountId } from '@lockstep/contract/ids';
import { cachedMountStatesMax } from './limits.ts';
import { mountPrefix } from './state-key.ts';

/** Maximum keys of all mounts together, about 2 MiB. The table is emptied when it is full. */
const reusedKeysMax = 4096;
/** Maximum length of a reused key. A client can choose much longer ones. */
const reusedKeyCharsMax = 160;

/** Converts a mount's keys to the keys of the database. */
export interface MountKeys {
  readonly prefix: string;
  /** Returns `prefix + key`. Use it for reads, which often repeat. */
  readonly getFullKey: (key: string) => string;
}

/**
 * Reuses the full keys that were read recently. Every request and every transaction reads the same few records. V8
 * copies and hashes a new string before its first lookup in a map, and then compares its characters in each lookup.
 */
export class FullKeyTable {
  readonly #mounts = new Map<MountId, MountKeys>();
  /** The tables of those mounts that have keys. */
  readonly #filled: Map<string, string>[] = [];
  #count = 0;

  forMount(mount: MountId): MountKeys {
    return this.#mounts.get(mount) ?? this.#addMount(mount);
  }

  clear(): void {
    for (const fullKeys of this.#filled.splice(0)) fullKeys.clear();
    this.#count = 0;
  }

  #addMount(mount: MountId): MountKeys {
    const prefix = mountPrefix(mount);
    const fullKeys = new Map<string, string>();
    const getFullKey = (key: string): string => fullKeys.get(key) ?? this.#addKey(fullKeys, key, prefix + key);
    const keys = { prefix, getFullKey };
    if (this.#mounts.size >= cachedMountStatesMax) this.#mounts.clear();
    this.#mounts.set(mount, keys);
    return keys;
  }

  #addKey(fullKeys: Map<string, string>, key: string, fullKey: string): string {
    if (key.length > reusedKeyCharsMax) return fullKey;
    if (this.#count >= reusedKeysMax) this.clear();
    if (fullKeys.size === 0) this.#filled.push(fullKeys);
    fullKeys.set(key, fullKey);
    this.#count++;
    return fullKey;
  }
}
