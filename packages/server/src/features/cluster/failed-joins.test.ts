import { expect, test } from 'vitest';
import { FailedJoins } from './failed-joins.ts';
import { failedJoinsMax, failedJoinsMs, joinAddressesCounted } from './limits.ts';

/** Returns a limiter in which one address has used all of its attempts. */
function failed(): FailedJoins {
  const joins = new FailedJoins();
  for (let time = 0; time < failedJoinsMax; time++) joins.note('10.0.0.1', 1_000 + time);
  return joins;
}

test('rate-limits only the address that exceeds the limit', () => {
  const joins = failed();
  expect(() => joins.note('10.0.0.1', 2_000)).toThrow(
    expect.objectContaining({ code: 'rate-limited', message: expect.stringContaining('wait 59 s') }),
  );
  joins.note('10.0.0.2', 2_000);
});

test('resets the count one minute after the first failure', () => {
  const joins = failed();
  expect(() => joins.note('10.0.0.1', 999 + failedJoinsMs)).toThrow('wait 1 s');
  joins.note('10.0.0.1', 1_000 + failedJoinsMs);
});

test('evicts the least recently seen address when full', () => {
  const joins = failed();
  for (let other = 1; other < joinAddressesCounted; other++) joins.note(`other-${other}`, 2_000);
  expect(() => joins.note('10.0.0.1', 2_000)).toThrow();
  for (let other = 0; other < joinAddressesCounted; other++) joins.note(`more-${other}`, 2_000);
  joins.note('10.0.0.1', 2_000);
});
