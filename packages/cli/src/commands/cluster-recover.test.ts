import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { run } from '../program.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-cli-recover-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function recover(...args: readonly string[]): Promise<readonly [number, string]> {
  let err = '';
  const code = await run(['cluster', 'recover', ...args], {
    print: () => expect.unreachable(),
    printError: (text) => (err += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: {},
    homeDirectory: folder,
  });
  return [code, err];
}

test.each<readonly [string, readonly string[], RegExp]>([
  ['neither --config nor --dir', [], /one of --config and --dir must be given/],
  ['both --config and --dir', ['--config', 'a.json', '--dir', 'b'], /one of --config and --dir must be given/],
  ['a missing configuration file', ['--config', join(folder, 'none.json'), '-dry-run'], /none\.json/],
  [
    'a directory without node data',
    ['--dir', folder, '-yes-lose-unreplicated-writes'],
    /is not the data directory of a/,
  ],
])('exits with 1 given %s', async (_, args, reason) => {
  expect(await recover(...args)).toEqual([1, expect.stringMatching(reason)]);
});
