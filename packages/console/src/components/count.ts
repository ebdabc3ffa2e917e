import { pluralize } from '../forms/schema.ts';

/** Formats a number with its noun, such as `1 lease` or `2,000 policies`. */
export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString()} ${count === 1 ? noun : pluralize(noun)}`;
}
