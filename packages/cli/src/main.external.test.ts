import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test('runs without HOME, under a user ID that has no name', () => {
  const command = ['--map-user=54321', process.execPath, `${import.meta.dirname}/main.ts`, 'context', 'list'];
  const result = spawnSync('unshare', command, { encoding: 'utf8', env: { PATH: process.env['PATH'] } });
  expect(result).toMatchObject({ status: 0, stderr: '' });
});
