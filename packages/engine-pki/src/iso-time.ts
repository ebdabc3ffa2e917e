/** Formats Unix milliseconds as RFC 3339 in UTC, to the second. It is deterministic, so apply may use it. */
export function formatIsoTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d{3}Z$/, 'Z');
}
