import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';

// The guard takes this spelling of 127.0.0.1 for a remote name. Without the guard, it resolves with no DNS query.
const lookup = `require('node:dns').promises.lookup('0x7f.0.0.1').then(({ address }) => address, ({ message }) => message)`;
const probe = `${lookup}.then(console.log)`;
const refusal = 'tests use loopback only';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-loopback-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function writeScript(name: string, source: string): string {
  writeFileSync(join(folder, name), source);
  return join(folder, name);
}

test('refuses a remote name in a worker thread', async () => {
  const source = `${lookup}.then((text) => require('node:worker_threads').parentPort.postMessage(text))`;
  const messages: readonly unknown[] = await once(new Worker(writeScript('worker.cjs', source)), 'message');
  expect(messages[0]).toContain(refusal);
});

test.each([
  ['an inherited environment', undefined],
  ['its own environment', { HOME: folder }],
  ['its own NODE_OPTIONS', { PATH: '/usr/bin:/bin', NODE_OPTIONS: '--no-warnings' }],
])('refuses a remote name in a process that a shell starts with %s', async (_name, env) => {
  const args = ['-c', '"$0" -e "$1"; echo "disabled=$AWS_EC2_METADATA_DISABLED"', process.execPath, probe];
  const { stdout } = await promisify(execFile)('/bin/sh', args, { env });
  for (const output of [stdout, execFileSync('/bin/sh', args, { env, encoding: 'utf8' })]) {
    expect(output).toContain(refusal);
    expect(output).toContain('disabled=true');
  }
});

test.each([
  ['npm', 'install', '127.0.0.1'],
  ['npx-cli.js', 'pnpm', '127.0.0.1'],
  ['npm', 'run', refusal],
  ['lockstep', 'install', refusal],
])('a child of "%s %s" gets "%s"', (program, command, expected) => {
  const startChild = `require('node:child_process').execFileSync(process.execPath, ['-e', ${JSON.stringify(probe)}], { stdio: 'inherit' })`;
  const output = execFileSync(process.execPath, [writeScript(program, startChild), command], { encoding: 'utf8' });
  expect(output).toContain(expected);
});
