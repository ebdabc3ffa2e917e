import { lowerAscii } from '@lockstep/contract/canonical';

/**
 * Returns names in lower case, sorted and without duplicates. Vault stores some lists so, and tools compare the order.
 */
export function toSortedNames(names: readonly string[] | undefined): readonly string[] | undefined {
  return names && [...new Set(names.map(lowerAscii))].sort();
}
