import { durationSecondsMax, tryParseDuration } from '@lockstep/contract/duration';
import { tryParseDate, tryParseTimestamp } from '@lockstep/contract/timestamp';

/** Completes the message for a time that {@link tryParseQueryTime} rejects. */
export const queryTimeRule = 'must be like 2026-03-01, 2026-03-01T12:00:00Z or 24h';

/** Converts a date in UTC, a timestamp, or a duration before `nowMs` to Unix milliseconds. */
export function tryParseQueryTime(text: string, nowMs: number): number | undefined {
  const agoSeconds = tryParseDuration(text.trim());
  if (agoSeconds !== undefined)
    return agoSeconds >= 0 && agoSeconds <= durationSecondsMax ? nowMs - agoSeconds * 1000 : undefined;
  return tryParseDate(text) ?? tryParseTimestamp(text);
}
