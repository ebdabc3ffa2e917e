import { expect, test } from 'vitest';
import { DeadlineTracker } from './wait.ts';

/** A deadline long enough that it never expires during a test. */
const hourMs = 3_600_000;

function waitForTimeout(waits: DeadlineTracker, ms: number): Promise<string> {
  return waits.until(
    performance.now() + ms,
    () => undefined,
    (resolve) => resolve('late'),
  );
}

test('shortening ends open waits and new ones', async () => {
  const waits = new DeadlineTracker();
  const open = waitForTimeout(waits, hourMs);
  waits.shorten(1);
  expect([await open, await waitForTimeout(waits, hourMs)]).toEqual(['late', 'late']);
});

test('shortening makes no wait longer', async () => {
  const waits = new DeadlineTracker();
  const open = waitForTimeout(waits, 1);
  waits.shorten(hourMs);
  expect(await open).toBe('late');
});

test('a settled wait does not time out later', async () => {
  const waits = new DeadlineTracker();
  let lateCount = 0;
  const late = (): void => {
    lateCount++;
  };
  expect(await waits.until(hourMs, (resolve) => resolve('yes'), late)).toBe('yes');
  await expect(waits.until(hourMs, (_, reject) => reject(new Error('no')), late)).rejects.toThrow('no');
  waits.shorten(1);
  await waitForTimeout(waits, hourMs);
  expect(lateCount).toBe(0);
});
