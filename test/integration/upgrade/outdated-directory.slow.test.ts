import { hash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';
import { expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { spawnSync } from 'node:child_process';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

/** Returns the path of every entry below `directory`, with the hash of each file. */
function readContents(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${hash('sha256', readFileSync(path))}` : path;
  });
}

test('a node refuses an older cluster and its data directory, and changes no file of that directory', async () => {
  await using cluster = await TestCluster.create({ nodes: 0 });
  const node = await cluster.bootstrap('node-1', {
    nodeArguments: ['--import', join(import.meta.dirname, 'older-build.fixture.ts')],
  });
  const joiner = await cluster.createNode('node-2');
  await joiner.startWithToken(String((await node.data('POST', 'sys/cluster/invite', {}))['token']));
  expect(await joiner.waitForExit()).toBe(1);
  expect(joiner.logged).toContain('uses a fact version below');
  expect(existsSync(join(joiner.folder, 'data/log'))).toBe(false);

  await node.process.kill();
  const directory = join(node.folder, 'data');
  for (const file of [join(directory, 'NODE'), join(directory, 'identity/NODE')])
    writeFileSync(file, readFileSync(file, 'utf8').replace(/,"format":\d+/, ''));
  const expectRefusal = async (): Promise<void> => {
    const before = readContents(directory);
    await node.open({ nodeArguments: [] });
    expect(readContents(directory)).toEqual(before);
    expect(await node.waitForExit()).toBe(exitCodeOutdatedBuild);
    expect(readContents(directory)).toEqual(before);
  };
  await expectRefusal();
  expect(node.logged).toMatch(/data directory .* has format 9 or older.*nothing was changed/);

  const before = readContents(directory);
  const { stderr } = spawnSync(
    join(repositoryRoot, 'scripts/lockstep'),
    ['cluster', 'recover', '--config', node.configFile],
    { encoding: 'utf8' },
  );
  expect([stderr, readContents(directory)]).toEqual([expect.stringContaining('has format 9 or older'), before]);

  // A node would otherwise try to repair these losses.
  for (const name of ['state', 'NODE']) rmSync(join(directory, name), { recursive: true });
  await expectRefusal();
});
