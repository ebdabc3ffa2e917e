import { expect, it } from 'vitest';
import { tryParseDate, tryParseTimestamp } from './timestamp.ts';

it.each(['2026-02-29', '2026-02-30', '2100-02-29', '2026-04-31', '2026-13-01', '2026-01-00', '2026-1-1', ''])(
  'rejects the date "%s", also in a timestamp',
  (date) => {
    expect(tryParseDate(date)).toBeUndefined();
    expect(tryParseTimestamp(`${date}T12:00:00Z`)).toBeUndefined();
  },
);

it.each(['2026-03-01', '2026-03-01T12:00:00', '2026-03-01T25:00:00Z', '2026-03-01T12:60:00Z', 'March 1, 2026'])(
  'rejects the timestamp %s',
  (text) => expect(tryParseTimestamp(text)).toBeUndefined(),
);

it('accepts a leap day', () => {
  expect(tryParseDate('2028-02-29')).toBe(Date.UTC(2028, 1, 29));
});

it.each([
  ['2026-03-01T12:00Z', Date.UTC(2026, 2, 1, 12)],
  ['2026-03-01T12:00:01.123456789Z', Date.UTC(2026, 2, 1, 12, 0, 1, 123)],
  ['2026-03-01T01:00:00+09:00', Date.UTC(2026, 1, 28, 16)],
])('parses the timestamp %s', (text, ms) => {
  expect(tryParseTimestamp(text)).toBe(ms);
});
