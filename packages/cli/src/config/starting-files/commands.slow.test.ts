import { execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const create = 'new --nodes=a.example.com,b.example.com,c.example.com --trust-domain=example.org';
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-starting-files-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const configure = (line: string, prompt?: () => Promise<string>) =>
  runCli(`config ${line} --folder=${folder}`, { ...createTerminal(folder, {}), prompt });
const read = (name: string): string => readFileSync(join(folder, name), 'latin1');
const readAll = () =>
  Object.fromEntries(globSync(['*.*', 'secrets/*'], { cwd: folder }).map((name) => [name, read(name)]));

async function startNode() {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(folder, { LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken });
  return { node, terminal, run: (line: string) => runCli(`${line} -f ${folder}`, terminal) };
}

test('writes valid files, and secrets that neither Git nor other users see', async () => {
  const { out } = await configure(create, () => Promise.reject(new Error('all required options are given')));
  const validated = await runCli(`config validate -f ${folder} --node=b`, createTerminal(folder, {}));
  expect(validated).toMatchObject({ code: 0 });
  const tracked = execFileSync('sh', ['-c', 'git init -q && git add . && git ls-files'], {
    cwd: folder,
    encoding: 'utf8',
  })
    .trim()
    .split('\n');
  expect(tracked).toEqual(['cluster.yaml', 'mounts.yaml']);
  const secrets = globSync('secrets/*', { cwd: folder });
  expect(secrets.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(Array(4).fill(0o600));
  for (const name of secrets) expect(out + tracked.map(read).join()).not.toContain(read(name));
});

test('asks for the missing options, and writes no key for a KMS', async () => {
  const answers = ['a b c', '', 'type=awskms,kms_key_id=alias/a'];
  expect(await configure('new', async () => answers.shift() ?? '')).toMatchObject({ code: 0 });
  expect(read('cluster.yaml')).toContain('seal: { type: awskms, kms_key_id: alias/a }');
  expect(Object.keys(readAll()).filter((name) => name.includes('seal'))).toEqual([]);
});

test.each([
  [create, 'seal.key already exists'],
  ['new', '--nodes is required'],
  ['new --nodes=a.east,a.west', 'differ before the first dot'],
  [`${create} --seal=type=transit,token=a`, 'must not have token'],
  ['new --no-cluster --trust-domain=Example.org', 'must be a DNS name'],
])('refuses "%s", and changes no file', async (line, message) => {
  await configure(create);
  const before = readAll();
  expect(await configure(line)).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  expect(readAll()).toEqual(before);
});

test('a clone without the secrets can change a user, but cannot create that user again', async () => {
  const { node, run } = await startNode();
  await configure(create);
  cpSync(join(import.meta.dirname, 'testdata'), folder, { recursive: true });
  expect(await run('apply')).toMatchObject({ code: 0 });
  const password = 'chosen-by-ann';
  const { secret } = await node.data('POST', 'sys/users/ann/invite', {});
  await node.data('POST', 'sys/users/ann/accept', { secret, password });
  rmSync(join(folder, 'secrets'), { recursive: true });
  writeFileSync(join(folder, 'cluster.yaml'), read('cluster.yaml').replace('1h', '2h'));
  expect(await run('apply --prune')).toMatchObject({ code: 0 });
  expect(await run('drift --prune')).toMatchObject({ code: 0 });
  const { body } = await node.call('POST', 'auth/userpass/login/ann', { body: { password } });
  expect(body).toMatchObject({ auth: { identity_policies: ['shop'] } });
  expect(await node.data('GET', 'auth/userpass/users/admin')).toMatchObject({ token_ttl: 7_200 });
  await node.data('POST', 'auth/userpass/users/ann', { token_policies: 'admin' });
  expect(await run('drift --prune')).toMatchObject({
    code: 2,
    out: expect.stringContaining('auth/userpass/users/ann'),
  });

  for (const path of ['auth/userpass/users/admin', 'sys/policies/acl/backup']) await node.call('DELETE', path);
  expect(await run('apply')).toMatchObject({ code: 1, err: expect.stringContaining('admin-password') });
  expect((await node.call('GET', 'sys/policies/acl/backup')).status).toBe(404);
});

test('adds to the export of a running cluster only what it lacks', async () => {
  const { node, terminal, run } = await startNode();
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  writeFileSync(join(folder, 'cluster.yaml'), (await runCli('export', terminal)).out);
  await configure('new --no-cluster --trust-domain=example.org');
  expect(read('mounts.yaml')).not.toContain('approle');
  expect(await run('apply --prune')).toMatchObject({ code: 0 });
  expect(await run('drift --prune')).toMatchObject({ code: 0 });
});

test('applies the files of a team that an earlier release wrote', async () => {
  const { node, run } = await startNode();
  await configure('new --no-cluster');
  cpSync(join(import.meta.dirname, 'testdata'), folder, { recursive: true });
  expect(await run('apply')).toMatchObject({ code: 0 });
  expect(await run('drift')).toMatchObject({ code: 0 });
  const password = 'chosen-by-ann';
  const { secret } = await node.data('POST', 'sys/users/ann/invite', {});
  await node.data('POST', 'sys/users/ann/accept', { secret, password });
  const { body } = await node.call('POST', 'auth/userpass/login/ann', { body: { password } });
  expect(body).toMatchObject({ auth: { identity_policies: ['shop'] } });
});
