import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './request.ts';

export type QueryState<T> =
  | { readonly kind: 'loading' }
  /** `isOverdue` is true while a refresh has been waiting for a long time, so that `value` may be out of date. */
  | { readonly kind: 'loaded'; readonly value: T; readonly checkedMs: number; readonly isOverdue: boolean }
  | { readonly kind: 'failed'; readonly error: ApiError };

/** A read is retried for much longer than this before it fails. */
const overdueAfterMs = 5_000;

/**
 * Runs `read` on mount, when `key` changes, every `intervalMs`, and when the returned function is called. Keeps the
 * previous result during a refresh to avoid flicker. A failure replaces it.
 */
export function useQuery<T>(
  key: string,
  read: (signal: AbortSignal) => Promise<T>,
  intervalMs?: number,
): readonly [QueryState<T>, () => void] {
  const [state, setState] = useState<{ readonly key: string; readonly read: QueryState<T> }>({
    key,
    read: { kind: 'loading' },
  });
  const [refreshCount, setRefreshCount] = useState(0);
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    const controller = new AbortController();
    let next: ReturnType<typeof setTimeout> | undefined;
    const markOverdue = (): void =>
      setState((now) => (now.read.kind === 'loaded' ? { ...now, read: { ...now.read, isOverdue: true } } : now));
    const overdue = setTimeout(markOverdue, overdueAfterMs);
    const settle = (read: QueryState<T>): void => {
      clearTimeout(overdue);
      if (controller.signal.aborted) return;
      setState({ key, read });
      // Stop polling after a 403: policies rarely change, and retries would flood the audit log.
      if (read.kind === 'failed' && read.error.status === 403) return;
      if (intervalMs !== undefined) next = setTimeout(() => setRefreshCount((count) => count + 1), intervalMs);
    };
    latest.current(controller.signal).then(
      (value) => settle({ kind: 'loaded', value, checkedMs: Date.now(), isOverdue: false }),
      (error: unknown) => settle({ kind: 'failed', error: toApiError(error) }),
    );
    return () => {
      clearTimeout(next);
      clearTimeout(overdue);
      controller.abort();
    };
  }, [key, refreshCount, intervalMs]);
  const refresh = useCallback(() => setRefreshCount((count) => count + 1), []);
  return [state.key === key ? state.read : { kind: 'loading' }, refresh];
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, error instanceof Error ? error.message : String(error));
}
