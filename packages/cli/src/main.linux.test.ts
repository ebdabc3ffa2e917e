import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const main = `${import.meta.dirname}/main.ts`;

test.each([
  ['help --all', 0],
  ['kv help put', 0],
  ['kv', 1],
])('"%s" prints help, and exits with %i', (line, status) => {
  const result = spawnSync(process.execPath, [main, ...line.split(' ')], { encoding: 'utf8' });
  expect(result).toMatchObject({ status, [status === 0 ? 'stdout' : 'stderr']: expect.stringContaining('Usage:') });
});
