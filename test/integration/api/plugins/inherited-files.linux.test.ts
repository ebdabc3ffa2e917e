import { hash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openPlugin } from '@lockstep/database-plugin/open-plugin';
import { Level } from 'level';
import { expect, onTestFinished, test } from 'vitest';

const source = `import { fstatSync } from 'node:fs';
const isFile = (descriptor) => { try { return fstatSync(descriptor).isFile(); } catch { return false; } };
const files = Array.from({ length: 4096 }, (_, index) => index + 3).filter(isFile);
export const plugin = { verify: () => { throw new Error(files.length + ' open files'); } };`;

test("a script plugin does not inherit LevelDB's open files", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'inherited-files-'));
  const path = join(folder, 'plugin.js');
  await writeFile(path, source);
  const database = new Level(join(folder, 'log'));
  await database.open();
  const plugin = openPlugin({ name: 'count-files', path, sha256: hash('sha256', source) });
  onTestFinished(async () => {
    await plugin.close();
    await database.close();
    await rm(folder, { recursive: true });
  });
  const verified = plugin.open({ fields: {}, password: undefined }).verify(new AbortController().signal);
  await expect(verified).rejects.toThrow(/^0 open files$/);
});
