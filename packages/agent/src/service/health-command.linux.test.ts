import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { runHealthCommand } from './health-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-health-'));
afterAll(() => rmSync(folder, { recursive: true }));

// Each script prints a line once it has its children, and ends with its input.
const scripts = {
  lockstep: 'sh -c "echo; exec cat"; exit',
  init: `${process.execPath} "$@"; exit`,
  'alone.cjs': 'console.log(); process.stdin.resume();',
  'parent.cjs': "require('node:child_process').spawn('cat', { stdio: 'inherit' }); console.log();",
};
for (const [name, text] of Object.entries(scripts)) writeFileSync(join(folder, name), text);
symlinkSync(process.execPath, join(folder, 'docker'));
const systemctl = join(folder, 'systemctl');
const run = 'run --service orders --only-relays -- server';

/** Checks an active unit whose main process has the command line, or which has none. */
async function check(line: string | undefined, command = [systemctl, 'is-active', 'orders']): Promise<void> {
  const [program, ...args] = line?.split(' ') ?? [];
  const main = program && spawn(program === 'node' ? process.execPath : program, args, { cwd: folder });
  if (main) {
    onTestFinished(() => void main.stdin.end());
    await once(main.stdout, 'data');
  }
  const script = `[ $1 = is-active ] || { [ "$*" = 'show --property=MainPID orders' ] && echo MainPID=${main ? main.pid : 0}; }`;
  writeFileSync(systemctl, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const workload = { name: 'orders', directory: folder };
  await runHealthCommand({ command, timeoutMs: 30_000 }, workload, new AbortController().signal);
}

it.each([
  ['lockstep run without its command', `node alone.cjs ${run}`],
  ['lockstep run with other options', 'node alone.cjs run --only-relays --service=orders -- server'],
  ['a launcher whose lockstep run has no command', `/bin/sh ./init alone.cjs ${run}`],
  ['the launcher', `/bin/sh ./lockstep ${run}`],
])('fails an active unit whose main process is %s', async (_, line) => {
  await expect(check(line)).rejects.toThrow('the unit orders is active, but its program is not running');
});

it.each([
  ['lockstep run with its command', `node parent.cjs ${run}`],
  ['a launcher whose lockstep run has its command', `/bin/sh ./init parent.cjs ${run}`],
  ['the program', 'node alone.cjs'],
  ['a program with similar arguments', 'node alone.cjs run --service orders'],
  ['the client of a container', `./docker alone.cjs ${run}`],
  ['unknown', undefined],
])('passes an active unit whose main process is %s', async (_, line) => {
  await expect(check(line)).resolves.toBeUndefined();
});

it("finds the unit in a shell's script, and adds nothing to another command", async () => {
  const line = `node alone.cjs ${run}`;
  await expect(check(line, ['sh', '-c', `true && ${systemctl} is-active -q orders`])).rejects.toThrow('not running');
  await expect(check(line, ['true'])).resolves.toBeUndefined();
});

it('fails if systemctl does not show the unit in time', async () => {
  writeFileSync(systemctl, '#!/bin/sh\n[ $1 = is-active ] || exec sleep 60\n', { mode: 0o755 });
  const health = { command: [systemctl, 'is-active', 'orders'], timeoutMs: 2_000 };
  const checking = runHealthCommand(health, { name: 'orders', directory: folder }, new AbortController().signal);
  await expect(checking).rejects.toThrow('systemctl did not show the unit orders in time');
});

it('passes a command whose unit systemctl cannot show', async () => {
  await expect(check(undefined, [systemctl, 'is-active', 'worker@*'])).resolves.toBeUndefined();
});
