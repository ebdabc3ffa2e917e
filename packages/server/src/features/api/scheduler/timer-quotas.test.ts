import { NamespaceId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { TimerQuotas, timerBytesPerRequest, timerDelayMsMax } from './timer-quotas.ts';

const createQuota = (name: string, rate: number) => ({ id: NamespaceId(name), path: `${name}/`, rate });
const parent = createQuota('parent', 5);

test('limits large timers to the rate, and starves none of them', () => {
  const quotas = new TimerQuotas();
  const bytes = 250_000;
  const seconds = 8 * 3_600;
  const timers = Array.from({ length: 64 }, () => ({ dueMs: 0, runs: 0 }));
  for (let nowMs = 0; nowMs < seconds * 1_000; nowMs += 1_000)
    for (const timer of timers.filter(({ dueMs }) => dueMs <= nowMs)) {
      timer.runs++;
      timer.dueMs = Math.max(nowMs + 5_000, quotas.charge([parent], bytes, nowMs)?.untilMs ?? 0);
    }
  const share = (seconds * parent.rate * timerBytesPerRequest) / bytes / timers.length;
  for (const { runs } of timers) expect(Math.abs(runs - share)).toBeLessThan(2);
});

test("children share their parent's quota, and other namespaces do not", () => {
  const quotas = new TimerQuotas();
  quotas.charge([createQuota('first', 1_000), parent], 1e6, 0);
  expect(quotas.charge([createQuota('second', 1_000), parent], 0, 0)?.cause).toContain('"parent/"');
  expect(quotas.charge([createQuota('other', 5)], 0, 0)).toBeUndefined();
});

test('a delay is bounded, and ends with the load', () => {
  const quotas = new TimerQuotas();
  expect(quotas.charge([parent], 1e12, 0)?.untilMs).toBeLessThan(timerDelayMsMax);
  expect(quotas.charge([parent], 0, timerDelayMsMax)).toBeUndefined();
});
