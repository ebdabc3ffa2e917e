import { expect, test } from 'vitest';
import { loadMutants } from './mutant.ts';
import { runSimulation } from './run-command.fixture.ts';

test.each(loadMutants())('a search detects $name', { timeout: 900_000 }, async ({ name }) => {
  const { code, output } = await runSimulation(`--mutant ${name}`);
  expect(code, output.slice(-2_000)).toBe(0);
});
