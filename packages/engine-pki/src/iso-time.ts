/** Formats Unix milliseconds as an RFC 3339 timestamp in UTC, without fractional seconds. */
export function formatIsoTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d{3}Z$/, 'Z');
}
