// The fixed text of a template, with a gap wherever a value is inserted.

/** Marks a gap in the result of {@link joinWithGaps}. */
export const gap = '\0';

/** The text that fills a gap, or the reason why a value cannot fill it. */
export type Insertion =
  | { readonly kind: 'text'; readonly text: string }
  /** The value has two possible meanings in a URL, so the template must select one with a filter. */
  | { readonly kind: 'ambiguous' }
  /** `problem` continues "that value". It ends with the remedy, and quotes no value. */
  | { readonly kind: 'refused'; readonly within: 'a URL' | 'a connection string'; readonly problem: string };

/** @param texts - The text before, between and after the values. */
export function joinWithGaps(texts: readonly string[]): string {
  return texts.map((text) => text.replaceAll(gap, ' ')).join(gap);
}
