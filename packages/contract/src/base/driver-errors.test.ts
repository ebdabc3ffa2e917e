import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

// Runs in a child process, because the test runner intercepts uncaught exceptions.
const module = new URL('driver-errors.ts', import.meta.url).href;
const program = `
  const { handleUncaughtDatabaseDriverError, withDatabaseDriverErrors } = await import(${JSON.stringify(module)});
  process.on('uncaughtException', (error) => {
    if (!handleUncaughtDatabaseDriverError(error)) console.log('fatal', error.message);
  });
  const later = (message) => setTimeout(() => { throw new Error(message); }, 1);
  const failed = await withDatabaseDriverErrors('Redis', () => new Promise(() => later('driver'))).catch((error) => error);
  console.log(failed.code, failed.message);
  console.log(await withDatabaseDriverErrors('Redis', async () => 'fine'));
  later('own');
`;

test('an uncaught driver exception fails only its operation; other uncaught exceptions are fatal', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  expect(stdout.trim().split('\n')).toEqual([
    'unavailable Redis sent a response that its driver cannot parse',
    'fine',
    'fatal own',
  ]);
});
