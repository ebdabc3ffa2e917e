import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import {
  chargeWorkBudget,
  mapYielding,
  cpuNanosecondsBetweenYieldsMax,
  cpuNanosecondsPerRequestMax,
  withoutWorkBudget,
  withWorkBudget,
  withWorkBudgetSync,
} from './work-budget.ts';

const step = (): void => chargeWorkBudget('testing', cpuNanosecondsBetweenYieldsMax);
const overrun = (): void => chargeWorkBudget('testing', cpuNanosecondsBetweenYieldsMax + 1);
const exceeded = 'exceeds its work budget while testing';

test('limits the work of one step', () => {
  withWorkBudgetSync(step);
  expect(() => withWorkBudgetSync(overrun)).toThrow(exceeded);
});

test('limits the total work of each request separately', async () => {
  const run = (length: number): Promise<unknown> => withWorkBudget(() => mapYielding(Array.from({ length }), step));
  const stepsMax = cpuNanosecondsPerRequestMax / cpuNanosecondsBetweenYieldsMax;
  await Promise.all([run(stepsMax), expect(run(stepsMax + 1)).rejects.toThrow(exceeded)]);
});

test('fails a request that catches the error', async () => {
  await expect(
    withWorkBudget(() =>
      setImmediate()
        .then(overrun)
        .catch(() => 'allowed'),
    ),
  ).rejects.toThrow(exceeded);
});

test('does not charge work that is exempt or outlives the request', async () => {
  withWorkBudgetSync(() => withoutWorkBudget(overrun));
  await expect(withWorkBudgetSync(() => setImmediate().then(overrun))).resolves.toBeUndefined();
});

test('yields to the event loop between slow items', async () => {
  const order: string[] = [];
  let other: Promise<unknown> | undefined;
  await mapYielding(['a', 'b'], (item) => {
    other ??= setImmediate().then(() => order.push('other'));
    order.push(item);
    for (const untilMs = performance.now() + 6; performance.now() < untilMs;);
  });
  expect(order).toEqual(['a', 'other', 'b']);
});

test('counts nested synchronous budgets toward the total of the enclosing one', async () => {
  const steps = Array.from({ length: cpuNanosecondsPerRequestMax / cpuNanosecondsBetweenYieldsMax });
  const work = (): void => {
    for (const _ of steps) withWorkBudgetSync(step);
    chargeWorkBudget('testing', 1);
  };
  await expect(withWorkBudget(work)).rejects.toThrow('exceeds its work budget');
});
