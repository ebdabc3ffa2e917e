/** Ends a truncated text. `redact` masks what precedes it, which may be the start of a secret. */
export const truncationMarker = '[truncated]';

/**
 * Limits a text to `lengthMax` UTF-16 code units, including {@link truncationMarker}.
 * Use it instead of `slice` for text that may be redacted later.
 */
export function truncateText(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  return text.slice(0, lengthMax - truncationMarker.length).toWellFormed() + truncationMarker;
}
