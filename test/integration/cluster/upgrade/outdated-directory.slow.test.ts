import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openPromotionFiles } from '@lockstep/server/disk/promotion-files';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';

/** Returns the path and modification time of `directory` and of every entry below it, with the hash of each file. */
function readContents(directory: string): readonly string[] {
  return ['', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map((name) => {
    const path = join(directory, name);
    const stats = statSync(path, { bigint: true });
    return `${path} ${stats.mtimeNs} ${stats.isFile() ? hash('sha256', readFileSync(path)) : ''}`;
  });
}

/** Replaces the `format` field in both copies of the `NODE` file. */
function replaceFormatField(directory: string, field: string): void {
  for (const file of [join(directory, 'NODE'), join(directory, 'identity/NODE')])
    writeFileSync(file, readFileSync(file, 'utf8').replace(/,"format":\d+/, field));
}

test('a node refuses an older cluster and its data directory, and changes no file of that directory', async () => {
  await using cluster = await TestCluster.create({ nodes: 0 });
  const node = await cluster.bootstrap('node-1', {
    nodeArguments: ['--import', join(import.meta.dirname, 'older-build.fixture.ts')],
  });
  const joiner = await cluster.createNode('node-2');
  await joiner.startWithToken(String((await node.data('POST', 'sys/cluster/invite', {}))['token']));
  expect(await joiner.waitForExit()).toBe(1);
  expect(joiner.logged).toMatch(/not finished its move from 0\.1\.0-rc\.1.*0\.1\.0-rc\.2 first/);
  expect(existsSync(join(joiner.folder, 'data/log'))).toBe(false);

  await node.process.kill();
  const directory = join(node.folder, 'data');
  replaceFormatField(directory, '');
  const expectRefusal = async (): Promise<void> => {
    const before = readContents(directory);
    await node.open({ nodeArguments: [] });
    expect(readContents(directory)).toEqual(before);
    expect(await node.waitForExit()).toBe(exitCodeOutdatedBuild);
    expect(readContents(directory)).toEqual(before);
  };
  await expectRefusal();
  expect(node.logged).toMatch(/data directory .* has format 9 or older.*nothing was changed/);

  // A node would otherwise try to repair these losses.
  for (const name of ['state', 'NODE']) rmSync(join(directory, name), { recursive: true });
  await expectRefusal();
});

test('a node that leads a cluster with an unfinished move exits, and the earlier build still serves the data', async () => {
  await using cluster = await TestCluster.create({ nodes: 0, hasKv: true });
  const node = await cluster.bootstrap('node-1', {
    nodeArguments: ['--import', join(import.meta.dirname, 'older-build.fixture.ts')],
  });
  await node.data('POST', 'secret/data/a', { data: { b: 'c' } });
  await node.stop();
  await node.open({ nodeArguments: [] });
  expect(await node.waitForExit()).toBe(exitCodeOutdatedBuild);
  expect(node.logged).toMatch(/not finished its move from 0\.1\.0-rc\.1.*run 0\.1\.0-rc\.2 first/);

  await node.start();
  expect(await node.data('GET', 'secret/data/a')).toMatchObject({ data: { b: 'c' } });
});

test('every command that opens a data directory of 0.1.0-rc.1 says how to move the data, and changes no file', async () => {
  await using cluster = await TestCluster.create({ nodes: 0 });
  const node = await cluster.bootstrap('node-1');
  const joinToken = (await node.data('POST', 'sys/cluster/invite', {}))['token'];
  await node.process.kill();
  const directory = join(node.folder, 'data');
  replaceFormatField(directory, ',"format":12');
  const { node: id } = JSON.parse(readFileSync(join(directory, 'NODE'), 'utf8'));
  await using primary = await TestCluster.start();
  const env = { ...process.env, LOCKSTEP_ADDR: primary.first.http, LOCKSTEP_TOKEN: primary.rootToken };
  const expectRefusal = (...command: string[]): void => {
    const before = readContents(directory);
    const args = [...command, '--config', node.configFile];
    const { status, stderr } = spawnSync(join(repositoryRoot, 'scripts/lockstep'), args, {
      encoding: 'utf8',
      env,
      timeout: waitTimeoutMs,
    });
    expect(stderr).toMatch(/has format 12.*nothing was changed.*0\.1\.0-rc\.1.*snapshot.*0\.1\.0-rc\.2 first/);
    expect(status).toBe(exitCodeOutdatedBuild);
    expect(readContents(directory)).toEqual(before);
  };
  expectRefusal('cluster', 'recover', '--yes-lose-unreplicated-writes');
  expectRefusal('region', 'failback');
  expectRefusal('server');

  // A node would otherwise move its data to `set-aside`.
  openPromotionFiles(directory).write('rejoin', { node: id, joinToken: String(joinToken) });
  expectRefusal('server');
});
