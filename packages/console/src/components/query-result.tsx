import type { ComponentChildren, JSX } from 'preact';
import type { QueryState } from '../api/use-query.ts';
import { ApiErrorNotice, LoadingIndicator } from './notices.tsx';
import { CheckTime } from './check-time.tsx';

interface QueryResultProps<T> {
  readonly query: QueryState<T>;
  /** The subject of the loading and error messages, such as `the roles`. */
  readonly resource: string;
  /** True for a query that is polled. Otherwise the time appears only while a refresh is overdue. */
  readonly showsCheckTime?: boolean;
  readonly children: (value: T) => ComponentChildren;
}

/** Renders the value of a query, or its loading or error state. */
export function QueryResult<T>({ query, resource, showsCheckTime, children }: QueryResultProps<T>): JSX.Element {
  if (query.kind === 'failed') return <ApiErrorNotice error={query.error} resource={resource} />;
  if (query.kind === 'loading') return <LoadingIndicator resource={resource} />;
  return (
    <>
      {query.isOverdue || showsCheckTime === true ? <CheckTime query={query} /> : null}
      {children(query.value)}
    </>
  );
}
