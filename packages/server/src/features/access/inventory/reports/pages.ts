import type { Page } from '@lockstep/reports/access-reports';

export interface PageRange {
  readonly offset: number;
  readonly limit: number;
}

/** Counts all items of a list, and keeps only those up to the end of the requested page. */
export class PageCollector<T> {
  readonly #range: PageRange;
  readonly #rank: (item: T) => number;
  readonly #kept: { readonly item: T; readonly rank: number }[] = [];
  #total = 0;

  /** @param rank - Lower ranks come first. Items of equal rank keep their order. */
  constructor(range: PageRange, rank: (item: T) => number = () => 0) {
    this.#range = range;
    this.#rank = rank;
  }

  add(item: T): void {
    this.#total++;
    this.#kept.push({ item, rank: this.#rank(item) });
    // Sorting is fast, because all but the last items are sorted already.
    if (this.#total % itemsPerSort === 0) this.#trim();
  }

  /** Returns the page's items, and the length of the whole list. */
  toPage(): Page<T> {
    this.#trim();
    return { items: this.#kept.slice(this.#range.offset).map(({ item }) => item), total: this.#total };
  }

  #trim(): void {
    this.#kept.sort((a, b) => a.rank - b.rank).splice(this.#range.offset + this.#range.limit);
  }
}

const itemsPerSort = 4_096;

export function sliceToPage<T>(items: readonly T[], { offset, limit }: PageRange): Page<T> {
  return { items: items.slice(offset, offset + limit), total: items.length };
}
