/**
 * Reduces `items` with an associative `merge` by divide and conquer. If `merge` copies both arguments, this takes O(n
 * log n) instead of a left fold's O(n²). Returns undefined for an empty list.
 */
export function mergeAll<T extends object>(items: readonly T[], merge: (a: T, b: T) => T): T | undefined {
  if (items.length < 2) return items[0];
  const middle = items.length >> 1;
  const left = mergeAll(items.slice(0, middle), merge);
  const right = mergeAll(items.slice(middle), merge);
  return left && right && merge(left, right);
}
