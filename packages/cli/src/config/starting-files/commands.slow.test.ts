import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const create = 'new --nodes=a.example.com,b.example.com,c.example.com --trust-domain=example.org';
const createWithTeam = `${create} --team=shop --members=ann --hosts=web`;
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
  const { out } = await configure(createWithTeam, () => Promise.reject(new Error('all required options are given')));
  const validated = await runCli(`config validate -f ${folder} --node=b`, createTerminal(folder, {}));
  expect(validated).toMatchObject({ code: 0 });
  const tracked = execFileSync('sh', ['-c', 'git init -q && git add . && git ls-files'], {
    cwd: folder,
    encoding: 'utf8',
  })
    .trim()
    .split('\n');
  expect(tracked).toEqual(['cluster.yaml', 'mounts.yaml', 'team-shop.yaml', 'user-ann.yaml']);
  const secrets = globSync('secrets/*', { cwd: folder });
  expect(secrets.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(Array(4).fill(0o600));
  for (const name of secrets) expect(out + tracked.map(read).join()).not.toContain(read(name));
});

test('asks for the missing options, and writes no key for a KMS', async () => {
  const answers = ['a b c', '', 'type=awskms,kms_key_id=alias/a', 'shop', 'ann, mia', 'web'];
  expect(await configure('new', async () => answers.shift() ?? '')).toMatchObject({ code: 0 });
  expect(read('cluster.yaml')).toContain('seal: { type: awskms, kms_key_id: alias/a }');
  expect(
    Object.keys(readAll())
      .filter((name) => /seal|user/.test(name))
      .sort(),
  ).toEqual(['user-ann.yaml', 'user-mia.yaml']);
});

test.each([
  [create, 'seal.key already exists'],
  ['new', '--nodes is required'],
  ['new --nodes=a.east,a.west', 'differ before the first dot'],
  [`${create} --seal=type=transit,token=a`, 'must not have token'],
  [`${create} --hosts=web`, 'need --team'],
  ['add-team shop --hosts=web', 'team-shop.yaml already exists'],
  ['add-team admin --hosts=web --members=lee', 'sys/policies/acl/admin is already declared'],
  ['add-team default --hosts=web', 'not be root or default'],
  ['add-team shop-eu --hosts=web', 'letters and digits'],
  ['add-team billing', 'needs a place'],
  ['add-team billing --hosts=*', '--hosts "*" must be'],
  ['add-team billing --github=acme/billing', 'REPOSITORY@BRANCH'],
  ['add-user ../lee', 'must be'],
  ['add-user host-web-1', 'not with host-'],
  ['add-user ann', 'user-ann.yaml already exists'],
])('refuses "%s", and changes no file', async (line, message) => {
  await configure(createWithTeam);
  const before = readAll();
  expect(await configure(line)).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  expect(readAll()).toEqual(before);
});

test("refuses to add a team outside the cluster's folder", async () => {
  expect((await configure('add-team shop --hosts=web')).err).toContain('first run lockstep config new');
});

test('a clone without the secrets can add a team and change a user, but cannot create that user again', async () => {
  const { node, run } = await startNode();
  await configure(createWithTeam);
  expect(await run('apply')).toMatchObject({ code: 0 });
  const password = 'chosen-by-ann';
  const { secret } = await node.data('POST', 'sys/users/ann/invite', {});
  await node.data('POST', 'sys/users/ann/accept', { secret, password });
  rmSync(join(folder, 'secrets'), { recursive: true });
  await configure('add-team billing --members=ann,lee --kubernetes=billing --gitlab=acme/billing@1.10 --hosts=007');
  writeFileSync(join(folder, 'cluster.yaml'), read('cluster.yaml').replace('1h', '2h'));
  expect(await run('apply --prune')).toMatchObject({ code: 0 });
  expect(await run('drift --prune')).toMatchObject({ code: 0 });
  const { body } = await node.call('POST', 'auth/userpass/login/ann', { body: { password } });
  expect(body).toMatchObject({ auth: { identity_policies: ['billing', 'shop'] } });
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
  await configure('new --no-cluster --trust-domain=example.org --team=shop --members=ann --hosts=web');
  expect(read('mounts.yaml')).not.toContain('approle');
  expect(await run('apply --prune')).toMatchObject({ code: 0 });
  expect(await run('drift --prune')).toMatchObject({ code: 0 });
});

test.each([
  [' [ann, mia, lee]', ' [ann, lee]'],
  [' [ann, "mia"] # leads', ' [ann] # leads'],
  [' [mia]', ' []'],
  ['\n      - mia # lead\n      - miami', '\n      - miami'],
  ['\n    - mia', '\n      []'],
])('remove-user changes the members %j, and no other text', async (before, after) => {
  const format = (members: string): string => `identity:\n  groups/a:\n    policies:  [mia]\n    members:${members}\n`;
  await configure(createWithTeam);
  const original = readAll();
  await configure('add-user mia');
  writeFileSync(join(folder, 'a.yaml'), format(before));
  expect(await configure('remove-user mia')).toMatchObject({ code: 0 });
  expect(readAll()).toEqual({ ...original, 'a.yaml': format(after) });
});

test('remove-user changes nothing for an unknown user, or one whose file declares more', async () => {
  await configure(createWithTeam);
  writeFileSync(join(folder, 'user-ann.yaml'), '  groups/a: {}\n', { flag: 'a' });
  const original = readAll();
  for (const name of ['ann', 'lee']) expect((await configure(`remove-user ${name}`)).err).toContain('declare only');
  expect(readAll()).toEqual(original);
});

test.each([
  'identity: { groups/a: { members: [&lead ann, lee] }, groups/leads: { members: [*lead] } }',
  'namespaces: { eu: { identity: { groups/a: { members: [../ann] } } } }',
])('remove-user changes nothing if it cannot remove a membership of %s', async (text) => {
  await configure(createWithTeam);
  writeFileSync(join(folder, 'a.yaml'), text);
  const original = readAll();
  const { err } = await configure('remove-user ann');
  expect(readAll()).toEqual(original);
  expect(err).toMatch(/a\.yaml.* lists ann/);
});
