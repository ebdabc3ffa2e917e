import { useRef } from 'preact/hooks';
import { type QueryState, useQuery } from './use-query.ts';

export interface PageRequest {
  /** The `next_after` of the previous page. */
  readonly after: string | undefined;
  readonly limit: number;
  readonly signal: AbortSignal;
}

/** A part of a list. `nextAfter` is undefined at its end. A page can be empty although more follow. */
export interface ItemPage<Item> {
  readonly items: readonly Item[];
  readonly nextAfter: string | undefined;
}

interface Pages<Item> {
  /** All items that have been read. */
  readonly query: QueryState<ItemPage<Item>>;
  readonly refresh: () => void;
  readonly readMore: () => void;
}

/** The largest page of leases or certificates that the server returns. */
const pageSizeMax = 1_000;

/** Reads the first `step` items of a list, and `step` more on request. A new `key` starts again. */
export function usePages<Item>(
  key: string,
  step: number,
  readPage: (page: PageRequest) => Promise<ItemPage<Item>>,
): Pages<Item> {
  const wanted = useRef({ key, count: step });
  if (wanted.current.key !== key) wanted.current = { key, count: step };
  const [query, refresh] = useQuery(key, async (signal) => {
    const { count } = wanted.current;
    const items: Item[] = [];
    let after: string | undefined;
    do {
      const page = await readPage({ after, limit: Math.min(pageSizeMax, count - items.length), signal });
      items.push(...page.items);
      after = page.nextAfter;
    } while (after !== undefined && items.length < count);
    return { items, nextAfter: after };
  });
  const readMore = (): void => {
    wanted.current.count += step;
    refresh();
  };
  return { query, refresh, readMore };
}
