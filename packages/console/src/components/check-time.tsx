import type { JSX } from 'preact';
import type { QueryState } from '../api/use-query.ts';

/** Shows when a query was last answered, and says so if its refresh is overdue. */
export function CheckTime({ query }: { readonly query: QueryState<unknown> }): JSX.Element | null {
  if (query.kind !== 'loaded') return null;
  const time = new Date(query.checkedMs).toLocaleTimeString();
  if (!query.isOverdue) return <small>Checked at {time}</small>;
  return (
    <p class="waiting" role="status">
      This may be out of date. It was last checked at {time}, and the next check has no answer yet.
    </p>
  );
}
