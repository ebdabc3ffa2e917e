/** A queue that serves keys, such as client networks, in round-robin order, and each key's items in FIFO order. */
export class RoundRobinQueue<T> {
  readonly #byKey = new Map<unknown, T[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the number of items that one key has queued. */
  count(key: unknown): number {
    return this.#byKey.get(key)?.length ?? 0;
  }

  add(key: unknown, item: T): void {
    const items = this.#byKey.get(key);
    if (items === undefined) this.#byKey.set(key, [item]);
    else items.push(item);
    this.#size++;
  }

  next(): T | undefined {
    for (const [key, items] of this.#byKey) {
      const item = items.shift();
      this.#byKey.delete(key);
      if (items.length > 0) this.#byKey.set(key, items);
      this.#size--;
      return item;
    }
    return undefined;
  }

  /** Removes an item if it is queued. */
  delete(key: unknown, item: T): void {
    const items = this.#byKey.get(key) ?? [];
    const at = items.indexOf(item);
    if (at === -1) return;
    items.splice(at, 1);
    if (items.length === 0) this.#byKey.delete(key);
    this.#size--;
  }

  /** Finds the key with the most queued items, then removes and returns that key's newest item. */
  evict(): T | undefined {
    let longest: readonly [unknown, T[]] | undefined;
    for (const entry of this.#byKey) if (entry[1].length > (longest?.[1].length ?? 0)) longest = entry;
    if (longest === undefined) return undefined;
    const [key, items] = longest;
    const item = items.pop();
    if (items.length === 0) this.#byKey.delete(key);
    this.#size--;
    return item;
  }
}
