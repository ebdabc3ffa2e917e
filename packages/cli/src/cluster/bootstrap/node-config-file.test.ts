import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { afterAll, expect, test } from 'vitest';
import { readSealSettings } from './node-config-file.ts';

const { path: folder, remove } = createTemporaryFolder('lockstep-seal-settings-');
afterAll(remove);

const file = join(folder, 'file.yaml');
const seal = { type: 'static', key_file: 'shared' };
const ownSeal = { type: 'static', key_file: 'own' };

test.each([
  ['a node configuration', { data_dir: 'data', seal }, seal],
  ['a cluster file that does not list this machine', { cluster: { seal, nodes: { other: { seal: ownSeal } } } }, seal],
  [
    "this machine's entry in a cluster file",
    { cluster: { seal, nodes: { [hostname()]: { seal: ownSeal } } } },
    ownSeal,
  ],
])('reads the seals of %s', async (_, content, expected) => {
  writeFileSync(file, JSON.stringify(content));
  expect(await readSealSettings(file)).toEqual({ seal: expected });
});

test('names a file that is missing', async () => {
  await expect(readSealSettings(join(folder, 'none.yaml'))).rejects.toThrow(/cannot read .*none\.yaml/);
});
