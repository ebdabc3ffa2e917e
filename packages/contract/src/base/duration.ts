import { fieldError } from '../errors.ts';

const secondsPerUnit: { readonly [unit: string]: number } = {
  ns: 1e-9,
  us: 1e-6,
  µs: 1e-6,
  ms: 1e-3,
  s: 1,
  m: 60,
  h: 3600,
  d: 86_400,
};
/** Maximum duration: 100 years. Adding it to a millisecond timestamp stays well within the safe integer range. */
export const durationSecondsMax: number = 100 * 366 * 86_400;

/**
 * Parses a duration in any form that Vault's clients send.
 *
 * @param field - Request field to name in the error.
 * @param raw - Seconds as a number or string, or a Go duration extended with days (`1h30m`, `1.5h`, `30d`).
 * @returns Seconds, rounded down.
 * @throws {LockstepError} `invalid-input` if the value is malformed, negative or longer than 100 years.
 * @example
 * parseDuration('ttl', '1h30m'); // 5400
 */
export function parseDuration(field: string, raw: unknown): number {
  const seconds = tryParseDuration(typeof raw === 'string' ? raw.trim() || 0 : raw);
  if (seconds === undefined || !Number.isFinite(seconds)) {
    throw fieldError(field, 'must be a duration such as 3600, "90s" or "1h30m"');
  }
  if (seconds < 0) throw fieldError(field, 'must not be negative');
  if (seconds > durationSecondsMax) throw fieldError(field, 'is longer than 100 years');
  return Math.floor(seconds);
}

/**
 * Converts a duration such as `90` or `"1h30m"` to seconds, without rounding or range checks. Returns undefined if it
 * is empty or malformed.
 */
export function tryParseDuration(raw: unknown): number | undefined {
  if (typeof raw === 'number') return raw;
  return typeof raw === 'string' ? parseSeconds(raw) : undefined;
}

function parseSeconds(text: string): number | undefined {
  if (/^-?\d+$/.test(text)) return Number(text);
  const sign = text.startsWith('-') ? -1 : 1;
  const body = text.replace(/^[+-]/, '');
  const part = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d)/y;
  let total = 0;
  let offset = 0;
  while (offset < body.length) {
    part.lastIndex = offset;
    const match = part.exec(body);
    const unit = match?.[2];
    if (match === null || unit === undefined) return undefined;
    total += Number(match[1]) * (secondsPerUnit[unit] ?? Number.NaN);
    offset = part.lastIndex;
  }
  return offset === 0 ? undefined : sign * total;
}

/** Formats seconds like Go's `Duration.String` (`768h0m0s`, `2.5s`, `20ms`), truncated to milliseconds. */
export function formatGoDuration(seconds: number): string {
  const ms = Math.floor(seconds * 1_000);
  if (ms > 0 && ms < 1_000) return `${ms}ms`;
  const hours = Math.floor(ms / 3_600_000);
  const minutes = Math.floor(ms / 60_000) % 60;
  const rest = (ms % 60_000) / 1_000;
  if (hours > 0) return `${hours}h${minutes}m${rest}s`;
  return minutes > 0 ? `${minutes}m${rest}s` : `${rest}s`;
}
