/**
 * Reduces `items` with an associative `join`, by halves. A join that copies both arguments then takes O(n log n) in
 * total, where a left fold takes O(n²). Returns undefined for an empty list.
 */
export function joinAll<T extends object>(items: readonly T[], join: (a: T, b: T) => T): T | undefined {
  if (items.length < 2) return items[0];
  const middle = items.length >> 1;
  const [left, right] = [joinAll(items.slice(0, middle), join), joinAll(items.slice(middle), join)];
  return left && right && join(left, right);
}
