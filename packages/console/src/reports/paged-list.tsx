import type { Page } from '@lockstep/reports/access-reports';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { toApiError } from '../api/use-query.ts';
import { ErrorMessage } from '../components/notices.tsx';

/** The first items of a list. Without `readFrom`, the rest is not available. */
export interface ListSource<Item> extends Page<Item> {
  readonly readFrom?: (offset: number) => Promise<readonly Item[]>;
}

interface PagedListProps<Item> {
  readonly title: string;
  readonly source: ListSource<Item>;
  /** The text for an empty list. Without it, an empty list is omitted. */
  readonly empty?: string | undefined;
  readonly hint?: string;
  readonly children: (items: readonly Item[]) => ComponentChildren;
}

const visibleItemsMax = 10;
/** Limits the reports that one filter causes, and the page's memory. */
const loadedItemsMax = 25_000;

/** Section that shows a few items of a list at a time. It reads more when the next page or the filter needs them. */
export function PagedList<Item>({ title, source, empty, hint, children }: PagedListProps<Item>): JSX.Element | null {
  const [{ filter, offset }, setView] = useState({ filter: '', offset: 0 });
  const { matching, loadedCount, isLoading, errorMessage } = useMatches(source, filter, offset + visibleItemsMax);
  const { total } = source;
  if (total === 0 && empty === undefined) return null;
  // A list that is refreshed can become shorter than the offset.
  const start = offset < matching.length ? offset : 0;
  const visible = matching.slice(start, start + visibleItemsMax);
  const isLong = total > visibleItemsMax || filter !== '';
  const count = (filter === '' ? total : matching.length).toLocaleString();
  const range = visible.length === 0 ? 'No match' : `${start + 1}–${start + visible.length} of ${count}`;
  const isPartial = loadedCount < total && (filter !== '' || start + visible.length === loadedCount);
  const scope = isPartial ? `; only the first ${loadedCount.toLocaleString()} were read` : '';
  const renderStep = (label: string, to: number): JSX.Element => (
    <button
      type="button"
      class="quiet"
      disabled={to < 0 || to >= matching.length}
      onClick={() => setView({ filter, offset: to })}
    >
      {label}
    </button>
  );
  return (
    <section class="paged" aria-label={title}>
      <header class="title">
        <h2>
          {title} {total === 0 ? null : <small>{total.toLocaleString()}</small>}
        </h2>
        {isLong ? (
          <input
            type="search"
            aria-label={`Filter: ${title}`}
            placeholder="Filter"
            onInput={(event) => setView({ filter: event.currentTarget.value.trim().toLowerCase(), offset: 0 })}
          />
        ) : null}
      </header>
      {total > 0 && hint === undefined ? null : <p class="muted">{total === 0 ? empty : hint}</p>}
      {visible.length === 0 ? null : children(visible)}
      <ErrorMessage text={errorMessage} />
      {isLong ? (
        <p class="buttons">
          <small role="status">{isLoading ? 'Loading more …' : range + scope}</small>
          {renderStep('Previous', start - visibleItemsMax)}
          {renderStep('Next', start + visibleItemsMax)}
        </p>
      ) : null}
    </section>
  );
}

interface Matches<Item> {
  readonly matching: readonly Item[];
  readonly loadedCount: number;
  readonly isLoading: boolean;
  readonly errorMessage: string;
}

/** Reads pages until more than `wantedCount` items match, or the list ends. */
function useMatches<Item>(
  { items, total, readFrom }: ListSource<Item>,
  filter: string,
  wantedCount: number,
): Matches<Item> {
  const [more, setMore] = useState({ items: items.slice(0, 0), isDone: false, errorMessage: '' });
  const matching = useMemo(
    () => [...items, ...more.items].filter((item) => filter === '' || containsText(item, filter)),
    [items, more, filter],
  );
  const loadedCount = items.length + more.items.length;
  const hasMore = readFrom !== undefined && !more.isDone && loadedCount < Math.min(total, loadedItemsMax);
  const isLoading = hasMore && matching.length <= wantedCount;
  useEffect(() => {
    if (!isLoading) return;
    const append = (page: readonly Item[], errorMessage = ''): void =>
      setMore((latest) =>
        latest === more ? { items: [...more.items, ...page], isDone: page.length === 0, errorMessage } : latest,
      );
    readFrom?.(loadedCount).then(append, (error: unknown) => append([], toApiError(error).message));
  }, [isLoading, loadedCount]);
  return { matching, loadedCount, isLoading, errorMessage: more.errorMessage };
}

function containsText(value: unknown, text: string): boolean {
  if (typeof value === 'string') return value.toLowerCase().includes(text);
  return typeof value === 'object' && value !== null && Object.values(value).some((part) => containsText(part, text));
}

/** The cells of a table's row, by column heading. */
export type Columns<Item> = { readonly [heading: string]: (item: Item) => ComponentChildren };

export function PagedTable<Item>({
  columns,
  ...list
}: Omit<PagedListProps<Item>, 'children'> & { readonly columns: Columns<Item> }): JSX.Element {
  return (
    <PagedList {...list}>
      {(items) => (
        <table class="report">
          <thead>
            <tr>
              {Object.keys(columns).map((heading) => (
                <th key={heading} data-heading={heading}>
                  {heading}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {items.map((item) => (
              <tr key={JSON.stringify(item)}>
                {Object.entries(columns).map(([heading, render]) => (
                  <td key={heading} data-heading={heading}>
                    <div>{render(item)}</div>
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </PagedList>
  );
}
