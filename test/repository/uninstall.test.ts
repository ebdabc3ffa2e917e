import { spawn, type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';

const build = '.local/lib/lockstep/20270101000000000';

function writeFile(file: string, text = ''): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

function uninstall(env: NodeJS.ProcessEnv): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, [join(repositoryRoot, 'scripts/uninstall.mjs')], {
    env: { PATH: process.env['PATH'], ...env },
    encoding: 'utf8',
  });
}

test("keeps a node's folder that lies beside the builds", () => {
  using home = mkdtempDisposableSync(join(tmpdir(), 'lockstep-uninstall-'));
  writeFile(join(home.path, build, 'package.json'));
  writeFile(join(home.path, '.local/lib/lockstep/.build-abcdef/package.json'));
  writeFile(join(home.path, '.local/lib/lockstep/node/seal.key'));
  expect(uninstall({ HOME: home.path })).toMatchObject({ status: 0 });
  expect(globSync('{*,.*,*/*}', { cwd: join(home.path, '.local/lib/lockstep') }).sort()).toEqual([
    'node',
    'node/seal.key',
  ]);
});

test('refuses to remove the program of a unit, also if the home directory is a symbolic link', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'lockstep-uninstall-'));
  const home = join(folder.path, 'real');
  writeFile(join(home, build, 'package.json'));
  // A unit names `process.execPath`, which has no symbolic links.
  writeFile(join(home, '.config/systemd/user/lockstep.service'), `ExecStart=${home}/${build}/node/bin/node`);
  symlinkSync(home, join(folder.path, 'link'));
  expect(uninstall({ HOME: join(folder.path, 'link') })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('systemctl --user disable'),
  });
});

test('refuses to remove the program while it runs', async () => {
  using home = mkdtempDisposableSync(join(tmpdir(), 'lockstep-uninstall-'));
  const program = join(home.path, build, 'main.cjs');
  writeFile(program, 'process.stdin.resume();');
  const child = spawn(process.execPath, [program, 'up']);
  await once(child, 'spawn');
  const refused = uninstall({ HOME: home.path });
  const isKept = existsSync(program);
  child.stdin.end();
  await once(child, 'close');
  expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining(`process ${child.pid}`) });
  expect(isKept).toBe(true);
  expect(uninstall({ HOME: home.path })).toMatchObject({ status: 0 });
});
