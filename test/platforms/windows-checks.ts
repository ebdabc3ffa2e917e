// Checks what wine cannot. The hosted workflow runs this program on Windows, where the test runner does not work.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { restrictToUser } from '@lockstep/platform/files';
import { spawnProgram } from '@lockstep/platform/spawn-program';
import { stopProcessTree } from '@lockstep/platform/stop-process';
import { hostileArguments } from './windows-arguments.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep windows '));

/** Starts a script through a batch file, as `npm.cmd` does. */
function startScript(name: string, script: string, args: readonly string[] = []) {
  writeFileSync(join(folder, `${name}.cjs`), script);
  writeFileSync(join(folder, `${name}.cmd`), `@node "%~dp0${name}.cjs" %*\r\n`);
  const child = spawnProgram(join(folder, name), args, { env: process.env, stdio: ['ignore', 'pipe', 'inherit'] });
  return { child, stdout: child.stdout ?? assert.fail('no pipe') };
}

await test('a batch file gets its arguments as they are', async () => {
  const { stdout } = startScript('print', 'console.log(JSON.stringify(process.argv.slice(2)))', hostileArguments);
  assert.deepEqual(JSON.parse(await text(stdout)), hostileArguments);
});

await test('the program that a batch file has started stops with it', async () => {
  const { child, stdout } = startScript(
    'serve',
    'console.log("ready"); setTimeout(() => console.log("alive"), 60_000)',
  );
  await once(stdout, 'data');
  const [rest] = await Promise.all([text(stdout), stopProcessTree(child, 0)]);
  assert.equal(rest, '');
});

await test('only its user has access to a restricted file', () => {
  writeFileSync(join(folder, 'token'), '');
  restrictToUser(join(folder, 'token'));
  const list = execFileSync('icacls', ['token'], { cwd: folder, encoding: 'utf8' });
  assert.deepEqual(list.match(/[^\\]+:\(.*\)/g), [`${userInfo().username}:(F)`]);
});
