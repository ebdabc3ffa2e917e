import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { run } from '../../program/program.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-cli-recover-'));
afterAll(() => rmSync(folder, { recursive: true }));

// Recovery must not need the seal's key, which only the service may be able to read.
const clusterFile = join(folder, 'cluster.yaml');
writeFileSync(
  clusterFile,
  'cluster: { secret_file: s, seal: { type: static, key_file: none }, data_dir: d, nodes: { a: a.invalid, b: { data_dir: e } } }',
);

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
  ['neither --config nor --dir', [], /one of -f, --config and --dir must be given/],
  ['both --config and --dir', ['--config', 'a.json', '--dir', 'b'], /one of -f, --config and --dir must be given/],
  ['both -f and --dir', ['-f', clusterFile, '--dir', 'b'], /one of -f, --config and --dir must be given/],
  ['--node without -f', ['--dir', 'b', '--node', 'a'], /--node needs a cluster file/],
  ['a cluster file without this host', ['-f', clusterFile], /select a node with --node/],
  ['a cluster file whose node never ran', ['-f', clusterFile, '--node', 'a'], /recover-\w+\/d is not the data dir/],
  ['a node with its own, empty directory', ['-f', clusterFile, '--node', 'b'], /recover-\w+\/e is not the data dir/],
  ['a missing configuration file', ['--config', join(folder, 'none.json'), '-dry-run'], /none\.json/],
  [
    'a directory without node data',
    ['--dir', folder, '-yes-lose-unreplicated-writes'],
    /is not the data directory of a/,
  ],
])('exits with 1 given %s', async (_, args, reason) => {
  expect(await recover(...args)).toEqual([1, expect.stringMatching(reason)]);
});
