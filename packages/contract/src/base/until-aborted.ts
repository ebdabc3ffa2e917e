/**
 * Waits for `work`, or rejects with `signal.reason` as soon as `signal` is aborted. The work itself is not cancelled.
 *
 * @param dispose - Releases a result that arrives after the abort, such as a connection.
 */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal, dispose?: (late: T) => void): Promise<T> {
  // The plugin library includes this module and supports Node 20, which lacks `Promise.withResolvers`.
  return await new Promise<T>((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    work
      .finally(() => signal.removeEventListener('abort', onAbort))
      .then((result) => (signal.aborted ? dispose?.(result) : resolve(result)), reject);
  });
}
