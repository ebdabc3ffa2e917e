import { expect, test } from 'vitest';
import { startProgress } from './progress.ts';

test('prints the sizes, and then the next step', async () => {
  const lines: string[] = [];
  const options = { totalBytes: 3 * 2 ** 20, nextStep: 'waiting', intervalMs: 5 };
  using progress = startProgress({ printError: (line) => lines.push(line) }, 'uploading', options);
  progress.add(2 ** 20);
  expect(lines).toEqual([]);
  await expect.poll(() => lines.at(-1)).toMatch(/^uploading: 1 of 3 MiB \(\d+ s\)\n$/);
  progress.add(2 * 2 ** 20);
  await expect.poll(() => lines.at(-1)).toMatch(/^waiting \(\d+ s\)\n$/);
});
