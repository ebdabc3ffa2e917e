import { expect, test } from 'vitest';
import { runRevocationTests } from './run-trials.ts';

// Runs 30 trials. `npm run test:system -- revocation` runs 1,000.
test('denies revoked access on every node, including paused and lagging ones, for every revocation method', async () => {
  const result = await runRevocationTests({ trials: 30, seed: 7 }, () => undefined);
  expect(result.violations).toEqual([]);
  const trialCounts = [...result.tallies].map(([fault, tally]) => [fault, tally.trials]);
  expect(trialCounts).toEqual([
    ['none', 10],
    ['paused', 10],
    ['paused leader', 1],
    ['lagging', 9],
    ['lagging leader', 0],
  ]);
  // A request that fails for lack of a leader proves nothing. Require that nearly all requests with revoked access were
  // explicitly denied.
  const tallies = [...result.tallies.values()];
  const sum = (name: 'asked' | 'denied'): number => tallies.reduce((total, tally) => total + tally[name], 0);
  expect(sum('denied')).toBeGreaterThan(sum('asked') * 0.9);
});
