/**
 * Waits for `work`, or rejects with `signal.reason` as soon as `signal` is aborted. The work itself is not cancelled.
 *
 * @param dispose - Releases a result that arrives after the abort, such as a connection.
 */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal, dispose?: (late: T) => void): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const onAbort = (): void => reject(signal.reason);
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort);
  work.then((result) => (signal.aborted ? dispose?.(result) : resolve(result)), reject);
  try {
    return await promise;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
