/** A node of a `ShareTree`, such as a namespace or a token. Only leaves have items. */
export interface Share<T> {
  readonly key: string;
  readonly parent: Share<T> | undefined;
  /** Number of ancestors. */
  readonly depth: number;
  readonly children: Map<string, Share<T>>;
  /** The children with waiting items, least recently served first. */
  readonly backlogged: Set<Share<T>>;
  readonly items: Set<T>;
  running: number;
}

/**
 * A hierarchical fair queue. At each level it selects the share with the fewest running items, and equal shares take
 * turns. Counting running items instead of starts also bounds a share whose items are slow.
 * A share exists only while it has waiting or running items.
 */
export class ShareTree<T> {
  readonly #root = createShare<T>('', undefined);

  /** Queues an item and returns its leaf. `keys` is the path to that leaf, and must not be a prefix of another path. */
  add(keys: readonly string[], item: T): Share<T> {
    let share = this.#root;
    for (const key of keys) {
      const child = share.children.get(key) ?? createShare(key, share);
      share.children.set(key, child);
      share.backlogged.add(child);
      share = child;
    }
    share.items.add(item);
    return share;
  }

  /** Returns the share at a path, if it has waiting or running items. */
  find(keys: readonly string[]): Share<T> | undefined {
    return keys.reduce<Share<T> | undefined>((share, key) => share?.children.get(key), this.#root);
  }

  /** Returns the item that is next in turn, without removing it. Skips the shares for which `mayStart` is false. */
  peek(mayStart: (share: Share<T>) => boolean = () => true): T | undefined {
    return selectItem(this.#root, mayStart);
  }

  /** Counts a waiting item as `weight` running ones, until `finish` is called with the same weight. */
  start(leaf: Share<T>, item: T, weight = 1): void {
    for (let share = leaf; share.parent !== undefined; share = share.parent) {
      share.running += weight;
      share.parent.backlogged.delete(share);
      share.parent.backlogged.add(share);
    }
    this.remove(leaf, item);
  }

  finish(leaf: Share<T>, weight = 1): void {
    for (let share = leaf; share.parent !== undefined; share = share.parent) share.running -= weight;
    prune(leaf);
  }

  /** Removes a waiting item. */
  remove(leaf: Share<T>, item: T): void {
    leaf.items.delete(item);
    prune(leaf);
  }
}

function selectItem<T>(share: Share<T>, mayStart: (share: Share<T>) => boolean): T | undefined {
  let best = share.items.values().next().value;
  let bestRunning = Number.POSITIVE_INFINITY;
  for (const child of share.backlogged) {
    const item = child.running < bestRunning && mayStart(child) ? selectItem(child, mayStart) : undefined;
    if (item === undefined) continue;
    best = item;
    bestRunning = child.running;
    if (bestRunning === 0) break;
  }
  return best;
}

function createShare<T>(key: string, parent: Share<T> | undefined): Share<T> {
  const depth = parent === undefined ? 0 : parent.depth + 1;
  return { key, parent, depth, children: new Map(), backlogged: new Set(), items: new Set(), running: 0 };
}

function prune<T>(leaf: Share<T>): void {
  for (let share = leaf; share.parent !== undefined; share = share.parent) {
    if (share.items.size + share.backlogged.size > 0) return;
    share.parent.backlogged.delete(share);
    if (share.running === 0) share.parent.children.delete(share.key);
  }
}
