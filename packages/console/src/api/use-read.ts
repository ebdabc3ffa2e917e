import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from './ask.ts';

export type Read<T> =
  | { readonly kind: 'reading' }
  | { readonly kind: 'read'; readonly value: T }
  | { readonly kind: 'refused'; readonly error: Refusal };

/**
 * Runs `read` on mount, when `key` changes, every `intervalMs`, and when the returned function is called. Keeps the
 * previous result during a refresh to avoid flicker.
 */
export function useRead<T>(
  key: string,
  read: (signal: AbortSignal) => Promise<T>,
  everyMs?: number,
): readonly [Read<T>, () => void] {
  const [state, setState] = useState<{ readonly key: string; readonly read: Read<T> }>({
    key,
    read: { kind: 'reading' },
  });
  const [turn, setTurn] = useState(0);
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    const gone = new AbortController();
    let next: ReturnType<typeof setTimeout> | undefined;
    const is = (read: Read<T>): void => {
      if (gone.signal.aborted) return;
      setState({ key, read });
      // Stop polling after a 403: policies rarely change, and retries would flood the audit log.
      if (read.kind === 'refused' && read.error.status === 403) return;
      if (everyMs !== undefined) next = setTimeout(() => setTurn((now) => now + 1), everyMs);
    };
    latest.current(gone.signal).then(
      (value) => is({ kind: 'read', value }),
      (error: unknown) => is({ kind: 'refused', error: refusalOf(error) }),
    );
    return () => {
      clearTimeout(next);
      gone.abort();
    };
  }, [key, turn, everyMs]);
  const again = useCallback(() => setTurn((now) => now + 1), []);
  return [state.key === key ? state.read : { kind: 'reading' }, again];
}

export function refusalOf(error: unknown): Refusal {
  return error instanceof Refusal ? error : new Refusal(0, error instanceof Error ? error.message : String(error));
}
