import { expect, onTestFinished, test, vi } from 'vitest';
import { RequestError } from '../request-error.ts';
import { FakeClock } from './fake-clock.fixture.ts';
import { pickRenewalDelayMs, RefreshLoop } from './refresh-loop.ts';

test('spreads renewals between 45 and 55% of the TTL', () => {
  const delays = Array.from({ length: 1_000 }, () => pickRenewalDelayMs(100_000)).sort((a, b) => a - b);
  expect(delays[0]).toSatisfy((ms: number) => ms >= 45_000 && ms < 46_000);
  expect(delays.at(-1)).toSatisfy((ms: number) => ms > 54_000 && ms <= 55_000);
  expect(pickRenewalDelayMs(-5_000)).toBe(250);
});

test('backs off to one attempt every 15 to 30 seconds, and reports each failure', async () => {
  const clock = new FakeClock();
  const errors: string[] = [];
  const onError = ({ message }: Error): void => void errors.push(message);
  const run = (): Promise<number> => Promise.reject(new Error('sealed'));
  const loop = new RefreshLoop({ action: 'renew', run, onError, schedule: clock.schedule }, 0);
  await clock.advance(60_000);
  expect(errors.splice(0).length).toBeGreaterThan(6);
  await clock.advance(600_000);
  expect(errors.length).toSatisfy((count: number) => count >= 20 && count <= 41);
  expect(errors[0]).toBe('cannot renew: sealed');
  await loop.stop();
});

test.each([
  { code: 'unavailable', subcode: 'overloaded', isObeyed: true },
  { code: 'rate-limited', subcode: 'rate-limit-quota', isObeyed: true },
  { code: 'unavailable', subcode: 'clock-step', isObeyed: false },
] as const)('waits for the Retry-After of $subcode: $isObeyed', async ({ code, subcode, isObeyed }) => {
  const clock = new FakeClock();
  const refusal = new RequestError({ kind: 'refused', code, subcode, message: '', retryAfterMs: 10_000 });
  const failures: Error[] = [];
  const task = {
    action: 'log in',
    run: () => Promise.reject(refusal),
    onError: (error: Error) => failures.push(error),
  };
  const loop = new RefreshLoop({ ...task, schedule: clock.schedule }, 0);
  await clock.advance(9_999);
  expect(failures.length === 1).toBe(isObeyed);
  await clock.advance(10_002);
  expect(failures.length).toBeGreaterThan(1);
  await loop.stop();
});

test('retries sooner as its credential nears the expiry, and backs off after it', async () => {
  const clock = new FakeClock();
  const remainingSeconds: number[] = [];
  let second = 0;
  const run = (): Promise<number> => {
    remainingSeconds.push(120 - second);
    return Promise.reject(new Error('no leader'));
  };
  const task = { action: 'renew', run, onError: () => undefined, schedule: clock.schedule };
  const loop = new RefreshLoop({ ...task, getRemainingMs: () => (120 - second) * 1_000 }, 0);
  for (; second < 240; second++) await clock.advance(1_000);
  expect(remainingSeconds.filter((left) => left > 0 && left <= 10).length).toBeGreaterThan(3);
  expect(remainingSeconds.filter((left) => left < -1).length).toBeLessThan(12);
  await loop.stop();
});

test('runs once more after being woken during a run, and never after stop', async () => {
  const clock = new FakeClock();
  const finishers: ((delayMs: number) => void)[] = [];
  const run = (): Promise<number> => new Promise((resolve) => finishers.push(resolve));
  const loop = new RefreshLoop({ action: 'read', run, schedule: clock.schedule }, 0);
  for (let i = 0; i < 3; i++) {
    await clock.advance(1);
    loop.wake();
  }
  await clock.advance(1);
  expect(finishers).toHaveLength(1);
  finishers[0]?.(60_000);
  await clock.advance(1);
  expect(finishers).toHaveLength(2);
  const stopped = loop.stop();
  finishers[1]?.(0);
  await stopped;
  loop.wake();
  await clock.advance(120_000);
  expect(finishers).toHaveLength(2);
});

test('runs soon after a suspend during which its time has passed', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let runs = 0;
  const loop = new RefreshLoop({ action: 'renew', run: async () => ++runs * 3_600_000 }, 1_800_000);
  await vi.advanceTimersByTimeAsync(600_000);
  expect(runs).toBe(0);
  vi.setSystemTime(Date.now() + 1_300_000);
  await vi.advanceTimersByTimeAsync(16_000);
  expect(runs).toBe(1);
  // A clock that is set back postpones nothing.
  vi.setSystemTime(Date.now() - 86_400_000);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(runs).toBe(2);
  await loop.stop();
});
