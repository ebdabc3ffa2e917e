/**
 * Returns a function that calls `compute` on first use, and then returns the same value. Callers must not change it.
 */
export function computeOnce<T extends object>(compute: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= compute());
}
