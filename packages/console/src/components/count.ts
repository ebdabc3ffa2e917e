import { pluralize } from '../forms/schema.ts';

/** Formats a number with its noun, such as `1 lease` or `2,000 policies`. */
export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString()} ${count === 1 ? noun : pluralize(noun)}`;
}

/** A question must stay short enough to be read. */
const shownNamesMax = 20;

/** Joins the first names of a list, and counts the others. */
export function formatNames(names: readonly string[]): string {
  const shown = names.slice(0, shownNamesMax).join(', ');
  return names.length > shownNamesMax ? `${shown} and ${(names.length - shownNamesMax).toLocaleString()} more` : shown;
}
