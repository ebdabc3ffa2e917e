interface Entry<V> {
  readonly prefix: string;
  readonly value: V;
  /** The longest other entry that is a prefix of this one. */
  readonly parent: Entry<V> | undefined;
}

/** A table for longest-prefix matching by binary search. */
export class PrefixTable<V> {
  /** Entries in lexicographic order. Entries that start with the same prefix are therefore adjacent. */
  readonly #entries: readonly Entry<V>[];

  /** Builds the table. Prefixes must be unique. */
  constructor(prefixes: readonly (readonly [string, V])[]) {
    const entries: Entry<V>[] = [];
    for (const [prefix, value] of [...prefixes].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const shorter = findMatchingAncestor(entries.at(-1), prefix);
      entries.push({ prefix, value, parent: shorter });
    }
    this.#entries = entries;
  }

  findLongest(text: string): V | undefined {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.prefix ?? '') <= text) low = middle + 1;
      else high = middle;
    }
    return findMatchingAncestor(this.#entries[low - 1], text)?.value;
  }
}

/** Follows parent links, starting at `from`, to the first entry that is a prefix of `text`. */
function findMatchingAncestor<V>(from: Entry<V> | undefined, text: string): Entry<V> | undefined {
  let entry = from;
  while (entry !== undefined && !text.startsWith(entry.prefix)) entry = entry.parent;
  return entry;
}
