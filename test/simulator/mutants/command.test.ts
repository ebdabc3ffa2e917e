import { expect, test } from 'vitest';
import { runProgram } from '../run-program.fixture.ts';
import { mutants } from './mutants.ts';

test('defines each of the 28 listed mutants once', () => {
  const numbers = mutants.flatMap(({ listed }) => (listed === undefined ? [] : [listed]));
  // Numbers 18 and 19 were bugs in lease reads, which the core no longer has.
  const expected = Array.from({ length: 30 }, (_, at) => at + 1).filter((number) => number !== 18 && number !== 19);
  expect(numbers.toSorted((a, b) => a - b)).toEqual(expected);
});

test('mutant names are unique', () => {
  const names = mutants.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
});

test.each([
  [['nonesuch'], 'mutant "nonesuch" does not exist'],
  [['vote-twice', '--listed'], '--listed cannot be combined with names'],
  [['--seeds', '0'], '--seeds must be an integer from 1'],
])('rejects %j with the usage and exit code 2', async (args, reason) => {
  const { code, stderr } = await runProgram('mutants/main.ts', args);
  expect(code).toBe(2);
  expect(stderr).toContain(reason);
  expect(stderr).toContain('usage: npm run test:system -- mutants');
});

test('reports the seed and rule of a detected mutant and fails on an undetected one', async () => {
  const args = ['--seed', '1', '--seeds', '2', '--seconds', '5', '--threads', '1'];
  const detected = await runProgram('mutants/main.ts', ['ack-before-fsync', 'vote-before-durable', ...args]);
  expect(detected.code).toBe(0);
  expect(detected.stdout).toMatch(/M5 +ack-before-fsync +detected after 1 seed \(1\): 10 /);
  expect(detected.stdout).toMatch(/score: 2 of the 2 that are listed\n2 passed, 0 failed\n$/);
  const missed = await runProgram('mutants/main.ts', ['resend-unknown', ...args, '--seconds', '1', '--seeds', '1']);
  expect([missed.code, missed.stdout]).toEqual([1, expect.stringContaining('NOT detected in 1 seeds')]);
});
