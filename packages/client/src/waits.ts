import { timerDelayMsMax } from './rotation/limits.ts';

/** Returns the result of `promise`, or undefined as soon as `signal` aborts. */
export function resolveUndefinedOnAbort<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort);
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/**
 * Returns the result of `promise`, or undefined after `ms` or an abort.
 * Only with `ref` does the wait keep the process alive.
 */
export async function waitAtMost<T>(
  promise: Promise<T>,
  ms: number,
  { ref = false, signal }: { readonly ref?: boolean; readonly signal?: AbortSignal | undefined } = {},
): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const expiry = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), Math.min(Math.max(0, ms), timerDelayMsMax));
    if (!ref) timer.unref();
  });
  return await resolveUndefinedOnAbort(Promise.race([promise, expiry]), signal).finally(() => clearTimeout(timer));
}
