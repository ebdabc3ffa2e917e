const datePattern = /^\d{4}-\d\d-\d\d$/;
const timestampPattern = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;

/**
 * Parses a date such as `2026-03-01`.
 *
 * @returns Its midnight in UTC, in Unix milliseconds, or undefined for other text and for a day that does not exist.
 */
export function tryParseDate(text: string): number | undefined {
  const ms = datePattern.test(text) ? Date.parse(text) : Number.NaN;
  // `Date.parse` takes February 30 for a day in March.
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(text) ? ms : undefined;
}

/**
 * Parses a time with its zone, such as `2026-03-01T12:00:00Z` (RFC 3339, section 5.6). The seconds are optional.
 *
 * @returns Unix milliseconds, or undefined for other text and for a time that does not exist.
 */
export function tryParseTimestamp(text: string): number | undefined {
  const [, date = ''] = timestampPattern.exec(text) ?? [];
  const ms = tryParseDate(date) === undefined ? Number.NaN : Date.parse(text);
  return Number.isNaN(ms) ? undefined : ms;
}
