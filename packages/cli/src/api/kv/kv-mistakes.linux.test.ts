// Cases in which a `kv` command loses input, or suggests a command that does something else.
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, expect, test } from 'vitest';
import { startShell } from '../../program/shell.fixture.ts';

const node = await startTestNode({ hasKv: true });
afterAll(() => node.close());
const root = node.client;
const readFields = (name: string): Promise<unknown> => root.read(`secret/data/${name}`, 'data.data');
await root.write('sys/namespaces/team', {});
await root.write('team/sys/mounts/secret', { type: 'kv', options: { version: '2' } });

const shell = (script: string, env = {}) => startShell(node, script, { env }).ended;

test('the deletion that kv edit suggests leaves the secret of another namespace alone', async () => {
  for (const path of ['secret/data/app', 'team/secret/data/app']) await root.write(path, { data: { A: '1' } });
  const { err } = await shell('lockstep kv edit --namespace=team secret/app', { EDITOR: 'truncate -s 0' });
  await shell(/lockstep kv delete .+/.exec(err)?.[0] ?? '');
  expect(await root.status('GET', 'secret/data/app')).toBe(200);
  expect(await root.status('GET', 'team/secret/data/app')).toBe(404);
});

test('the undelete that kv rollback suggests acts in the same namespace', async () => {
  for (const A of ['1', '2']) await root.write('team/secret/data/undone', { data: { A } });
  await root.send('POST', 'team/secret/delete/undone', { versions: [1] });
  const rollback = 'lockstep kv rollback --namespace=team --version=1 secret/undone';
  await shell(/lockstep kv undelete .+/.exec((await shell(rollback)).err)?.[0] ?? '');
  expect(await shell(rollback)).toMatchObject({ code: 0 });
});

test("a suggested command does not run text from a secret's path", async () => {
  const path = 'secret/db$(touch${IFS}injected)';
  await shell(`lockstep kv put '${path}' A=1`);
  const { err } = await shell(`lockstep kv rollback --version=5 '${path}'`);
  await shell(/lockstep kv history .+/.exec(err)?.[0] ?? '');
  expect(existsSync(join(node.folder, 'injected'))).toBe(false);
});

test('kv edit keeps the changes if the editor handles Ctrl-C itself, as ed does', async () => {
  await root.write('secret/data/interrupted', { data: { A: '1' } });
  const editor = join(node.folder, 'editor');
  // A terminal sends SIGINT to the whole foreground process group.
  writeFileSync(editor, `#!/bin/sh\ntrap '' INT\necho B=2 >> "$1"\nkill -INT 0\necho ready\nread line\n`, {
    mode: 0o700,
  });
  const { child, output, ended } = startShell(node, 'exec lockstep kv edit secret/interrupted', {
    env: { EDITOR: editor },
  });
  await expect.poll(() => output.out).toContain('ready');
  child.stdin.end('\n');
  await ended;
  expect(await readFields('interrupted')).toEqual({ A: '1', B: '2' });
});

test('kv edit does not silently drop a new line for a name that a later line has', async () => {
  await root.write('secret/data/repeated', { data: { PORT: '1' } });
  const { code, out, err } = await shell('lockstep kv edit secret/repeated', { EDITOR: 'sed -i -e 1iPORT=2 -e 1iB=3' });
  expect(`${code} ${out}${err}`).toContain('PORT');
});

test.each([
  ['an arrow key', 'sesme\u001b[D\u001b[Da\r'],
  ['Ctrl-W', 'wrong\u0017sesame\r'],
])('KEY=- does not store the control characters of %s', async (_key, typed) => {
  await root.write('secret/data/typed', { data: { KEY: 'old' } });
  const { child, output, ended } = startShell(node, `script -qec 'lockstep kv put secret/typed KEY=-' /dev/null`);
  await expect.poll(() => output.out).toContain('Value of KEY (will be hidden): ');
  child.stdin.write(typed);
  await ended;
  expect(await root.read<string>('secret/data/typed', 'data.data.KEY')).not.toMatch(/\p{Cc}/u);
});

test('kv put exits with 0 after a successful write, even if the consents cannot be read', async () => {
  const home = mkdtempSync(join(node.folder, 'home-'));
  mkdirSync(join(home, '.config/lockstep'), { recursive: true });
  writeFileSync(join(home, '.config/lockstep/consents.json'), '');
  const { code } = await shell('lockstep kv put secret/java JAVA_OPTS=-Xmx1g', { HOME: home });
  expect([await readFields('java'), code]).toEqual([{ JAVA_OPTS: '-Xmx1g' }, 0]);
});

test('--literal stores a field as it is written', async () => {
  await shell(String.raw`printf '%s\n' 'A=a\$b$(c)' | lockstep kv put --literal=A secret/literal -`);
  expect(await readFields('literal')).toEqual({ A: String.raw`a\$b$(c)` });
});

test('a default in double quotes has the escapes of double quotes', async () => {
  await shell(`printf '%s' "$TEXT" | lockstep kv put secret/default -`, { TEXT: 'A="${X:-a\\"b\\nc}"' });
  expect(await readFields('default')).toEqual({ A: 'a"b\nc' });
});

test('the undelete that kv get suggests restores the version', async () => {
  await root.write('team/secret/data/gone', { data: { A: '1' } });
  await root.send('DELETE', 'team/secret/data/gone');
  const { err } = await shell('lockstep kv get --namespace=team secret/gone');
  await shell(/lockstep kv undelete .+/.exec(err)?.[0] ?? '');
  expect(await root.status('GET', 'team/secret/data/gone')).toBe(200);
});
