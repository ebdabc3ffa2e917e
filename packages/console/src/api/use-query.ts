import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './request.ts';

export type QueryState<T> =
  | { readonly kind: 'loading' }
  | { readonly kind: 'loaded'; readonly value: T }
  | { readonly kind: 'failed'; readonly error: ApiError };

/**
 * Runs `read` on mount, when `key` changes, every `intervalMs`, and when the returned function is called. Keeps the
 * previous result during a refresh to avoid flicker.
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
    const settle = (read: QueryState<T>): void => {
      if (controller.signal.aborted) return;
      setState({ key, read });
      // Stop polling after a 403: policies rarely change, and retries would flood the audit log.
      if (read.kind === 'failed' && read.error.status === 403) return;
      if (intervalMs !== undefined) next = setTimeout(() => setRefreshCount((count) => count + 1), intervalMs);
    };
    latest.current(controller.signal).then(
      (value) => settle({ kind: 'loaded', value }),
      (error: unknown) => settle({ kind: 'failed', error: toApiError(error) }),
    );
    return () => {
      clearTimeout(next);
      controller.abort();
    };
  }, [key, refreshCount, intervalMs]);
  const refresh = useCallback(() => setRefreshCount((count) => count + 1), []);
  return [state.key === key ? state.read : { kind: 'loading' }, refresh];
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, error instanceof Error ? error.message : String(error));
}
