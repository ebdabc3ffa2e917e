import { expect, it } from 'vitest';
import { HealthHistory } from './health-history.ts';

/** Checks a program each second for ten minutes, and returns each change of its state with the time in seconds. */
function listChanges(isRunning: (second: number) => boolean, reloads: readonly number[] = []): string {
  const history = new HealthHistory(30_000);
  const changes: string[] = [];
  for (let second = 0; second < 600; second++) {
    const before = history.state;
    const reloaded = reloads.findLast((at) => at <= second) ?? -Infinity;
    history.record(isRunning(second) ? undefined : 'failed', second * 1_000, reloaded * 1_000);
    if (history.state !== before) changes.push(`${history.state} ${second}`);
  }
  return changes.join(', ');
}

it('gives a program 30 seconds to start', () => {
  expect(listChanges((at) => at >= 25)).toBe('healthy 35');
  expect(listChanges(() => false)).toBe('unhealthy 30');
});

it('reports a stop at once, and the recovery after 10 seconds', () => {
  expect(listChanges((at) => at < 100 || at >= 200)).toBe('healthy 10, unhealthy 100, healthy 210');
});

it('keeps a program in a crash loop unhealthy, so that its reports do not change', () => {
  expect(listChanges((at) => at % 13 < 8)).toBe('unhealthy 8');
  expect(listChanges((at) => at % 55 < 50)).toBe('healthy 10, unhealthy 50');
});

it('ends a crash loop after a minute without a failure, or sooner after a reload', () => {
  const isRunning = (at: number): boolean => at % 10 < 5 || at >= 100;
  expect(listChanges(isRunning)).toBe('unhealthy 5, healthy 160');
  expect(listChanges(isRunning, [100])).toBe('unhealthy 5, healthy 110');
});

it('ignores the restart of a reload, unless the program crashes or does not return', () => {
  expect(listChanges((at) => at < 20 || at >= 40, [20])).toBe('healthy 10');
  expect(listChanges((at) => at < 100 || at === 105, [100])).toBe('healthy 10, unhealthy 106');
  expect(listChanges((at) => at < 100, [100, 120, 140])).toBe('healthy 10, unhealthy 130');
});

it('does not add up the successes before and after a reload', () => {
  // The program exits six seconds after each start.
  expect(listChanges((at) => at < 11, [5])).not.toMatch(/^healthy/);
  expect(listChanges(() => true, [5])).toBe('healthy 15');
});

it('counts a success only until the start of its command', () => {
  const history = new HealthHistory(30_000);
  history.record(undefined, 0, -Infinity);
  history.record(undefined, 11_000, -Infinity, 5_000);
  expect(history.state).toBe('starting');
  history.record(undefined, 13_000, -Infinity, 12_000);
  expect(history.state).toBe('healthy');
});
