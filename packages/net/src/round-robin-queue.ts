/** A queue that serves client networks in round-robin order, and each network's items in FIFO order. */
export class RoundRobinQueue<T> {
  readonly #networks = new Map<string, T[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the number of items that one network has queued. */
  count(network: string): number {
    return this.#networks.get(network)?.length ?? 0;
  }

  add(network: string, item: T): void {
    const items = this.#networks.get(network);
    if (items === undefined) this.#networks.set(network, [item]);
    else items.push(item);
    this.#size++;
  }

  next(): T | undefined {
    for (const [network, items] of this.#networks) {
      const item = items.shift();
      this.#networks.delete(network);
      if (items.length > 0) this.#networks.set(network, items);
      this.#size--;
      return item;
    }
    return undefined;
  }

  /** Removes an item if it is queued. */
  delete(network: string, item: T): void {
    const items = this.#networks.get(network) ?? [];
    const at = items.indexOf(item);
    if (at === -1) return;
    items.splice(at, 1);
    if (items.length === 0) this.#networks.delete(network);
    this.#size--;
  }

  /** Finds the client with the most queued items, then removes and returns that client's newest item. */
  evict(): T | undefined {
    let longest: readonly [string, T[]] | undefined;
    for (const entry of this.#networks) if (entry[1].length > (longest?.[1].length ?? 0)) longest = entry;
    if (longest === undefined) return undefined;
    const [network, items] = longest;
    const item = items.pop();
    if (items.length === 0) this.#networks.delete(network);
    this.#size--;
    return item;
  }
}
