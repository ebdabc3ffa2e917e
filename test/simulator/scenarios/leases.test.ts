import { expect, test } from 'vitest';
import { leaseScenarios } from './leases.ts';

test.each(Object.keys(leaseScenarios))('%s', (name) => {
  expect(() => leaseScenarios[name]?.()).not.toThrow();
});
