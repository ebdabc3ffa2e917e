import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Allocation, countAllocation, repeatableSettings } from './count-allocation.ts';
import { type CountedRequest, countedRequests } from './counted-node.ts';

/** Runs differ by up to 1%. A count below its budget also fails, so that a gain cannot be lost unnoticed. */
const margin = 0.03;

test('allocates for each request what its budget records', async () => {
  const text = readFileSync(new URL('budgets.json', import.meta.url), 'utf8');
  const budgets: Record<CountedRequest, Allocation> = JSON.parse(text);
  const counts = await countAllocation(countedRequests, repeatableSettings);
  const deviations = countedRequests.flatMap((request) =>
    (['kibibytes', 'promises'] as const).flatMap((unit) => {
      const count = counts[request]?.[unit] ?? 0;
      const budget = budgets[request][unit];
      return Math.abs(count / budget - 1) <= margin ? [] : `${request}: ${count} ${unit}, with a budget of ${budget}`;
    }),
  );
  expect(deviations, 'to accept the counts, run npm run bench -- allocation --update').toEqual([]);
});
