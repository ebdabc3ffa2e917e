/** Blocks the worker thread for `ms` milliseconds. */
export function busyWait(ms: number): void {
  const until = performance.now() + ms;
  while (performance.now() < until);
}
