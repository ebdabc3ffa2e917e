import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CommandProcess } from './command-process.ts';

/** `waitFor` also ends when its folder is deleted, so that no process outlives a failed test. */
const functions = `cd "$0"; exec >/dev/null 2>&1
  waitFor() { until [ -e "$1" ] || [ ! -d "$0" ]; do sleep 0.02; done; }
  app() { trap ': >stopped; exit' TERM; : >started; waitFor never; }`;

function startScript(script: string) {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-command-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const command = new CommandProcess(['sh', '-c', `${functions}\n${script}`, folder], process.env, []);
  const hasFile = (name: string): boolean => existsSync(join(folder, name));
  return { command, hasFile, waitFor: (name: string) => expect.poll(() => hasFile(name)).toBe(true) };
}

test('stops a process that has lost its parent between two SIGTERMs', async () => {
  const { command, hasFile, waitFor } = startScript(
    `trap 'kill $!; wait $!; trap exit TERM; : >orphaned' TERM; (app & wait) & waitFor never`,
  );
  await waitFor('started');
  command.send('SIGTERM');
  await waitFor('orphaned');
  command.send('SIGTERM');
  await command.result;
  await command.stop(600_000);
  expect(hasFile('stopped')).toBe(true);
});

test('stops a process that a descendant has started after SIGTERM', async () => {
  const { command, hasFile, waitFor } = startScript(
    `trap ': >signaled; waitFor started; exit' TERM; (: >ready; waitFor signaled; app & wait) & waitFor never`,
  );
  await waitFor('ready');
  command.send('SIGTERM');
  await command.result;
  await command.stop(600_000);
  expect(hasFile('stopped')).toBe(true);
});

test('passes SIGTERM on even if it cannot open another file', () => {
  const script = `
    import { openSync } from 'node:fs';
    import { CommandProcess } from ${JSON.stringify(new URL('command-process.ts', import.meta.url))};
    const command = new CommandProcess(['sleep', '5'], process.env, []);
    try { for (;;) openSync('/dev/null'); } catch { /* No descriptor is left. */ }
    command.send('SIGTERM');
    process.exitCode = (await command.result).signal === 'SIGTERM' ? 0 : 2;`;
  const args = ['-c', 'ulimit -n 128; exec "$0" --input-type=module -e "$1"', process.execPath, script];
  expect(spawnSync('sh', args, { encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
});
