import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });

function createShell(environment: { readonly [name: string]: string } = {}) {
  const terminal = createTerminal(mkdtempSync(join(node.folder, 'home-')), environment);
  return (line: string, stdin = '') => runCli(line, { ...terminal, readStdin: async () => stdin });
}
const admin = createShell({ LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken });
/** Returns a field with every character of the password, including a last line end. */
function savePassword(password: string): string {
  const file = join(node.folder, 'saved-password');
  writeFileSync(file, password);
  return `password=@${file}`;
}

const logIn = (name: string, password: string) =>
  admin(`login --no-store --method=userpass username=${name} ${savePassword(password)}`);

test('a chosen password loses its final line end, and its file still logs in', async () => {
  const file = join(node.folder, 'password');
  writeFileSync(file, 'first-one\n');
  const mia = createShell();
  expect(await mia(`login ${(await admin('user invite mia')).out.trim()} password=@${file}`)).toMatchObject({
    code: 0,
  });
  expect(await mia('login password=first-one')).toMatchObject({ code: 0 });
  expect(await mia(`login password=@${file}`)).toMatchObject({ code: 0 });
  expect(await mia(`user password password=@${file} new_password=-`, 'second-one\r\n')).toMatchObject({ code: 0 });
  expect(await mia('login password=second-one')).toMatchObject({ code: 0 });
});

test('a password that was stored with a line end still needs it', async () => {
  const file = join(node.folder, 'job.json');
  writeFileSync(file, JSON.stringify({ password: 'from-a-file\n' }));
  await admin(`write auth/userpass/users/job @${file}`);
  expect([(await logIn('job', 'from-a-file\n')).code, (await logIn('job', 'from-a-file')).code]).toEqual([0, 2]);
});

test.each(['from-a-file\r\n', '\nfrom-a-file\n\n'])(
  'a password that write reads from %j can be typed',
  async (text) => {
    await admin(`write auth/userpass/users/eve ${savePassword(text)}`);
    expect([(await logIn('eve', 'from-a-file')).code, (await logIn('eve', text)).code]).toEqual([0, 0]);
  },
);

test('a login with a line end counts as one attempt', async () => {
  const password = 'p'.repeat(72);
  await admin(`write auth/userpass/users/kim password=${password}`);
  const fail = async (count: number): Promise<void> => {
    for (let attempt = 0; attempt < count; attempt++) expect((await logIn('kim', 'wrong\n')).code).toBe(2);
  };
  await fail(4);
  expect(await logIn('kim', `${password}\r\n`)).toMatchObject({ code: 0 });
  await fail(5);
  expect(await logIn('kim', `${password}\n`)).toMatchObject({ code: 2 });
});

test('an error does not repeat a password, and says how to escape its @', async () => {
  await admin(String.raw`write auth/userpass/users/lee password=\@swordfish1`);
  const login = 'login --no-store --method=userpass username=lee';
  const { err } = await admin(`${login} password=@swordfish1`);
  expect(err).toContain(String.raw`'password=\@`);
  expect(err + (await admin(`${login} swordfish1`)).err).not.toContain('swordfish1');
  expect(await admin(String.raw`${login} password=\@swordfish1`)).toMatchObject({ code: 0 });
});

test('a member whose name is a mail address joins a team, lists its folder, and is removed', async () => {
  const name = 'ann.lee@example.com';
  expect(await admin('team create shop')).toMatchObject({ code: 0 });
  const rule = 'path "secret/data/home/{{identity.entity.name}}" { capabilities = ["create"] }';
  await admin('policy write home -', rule);
  const ann = createShell();
  const invitation = (await admin('user invite Ann.Lee@example.com --policy=home')).out.trim();
  expect(await ann(`login ${invitation} password=first-one`)).toMatchObject({ code: 0 });
  expect(await ann('user password password=first-one new_password=second-one')).toMatchObject({ code: 0 });
  expect(await admin(`team add shop ${name}`)).toMatchObject({ code: 0 });
  expect(await admin('team add shop 7+ops@example.com')).toMatchObject({ code: 0 });
  for (const path of [`home/${name}`, 'shop/dev/a', 'shop/dev/a/b/c', 'shop/dev/a-b', 'shop/dev/z'])
    expect(await ann(`kv put secret/${path} k=v`)).toMatchObject({ code: 0 });

  const listed = await ann('kv list -r secret/shop');
  expect(listed).toMatchObject({ code: 0, out: (await admin('kv list -r secret/shop')).out });
  expect(listed.out).toContain('a/b/c');
  expect(await ann('kv list -r secret')).toMatchObject({ code: 2 });

  expect(await admin(`contain --dry-run ${name}`)).toMatchObject({ out: expect.stringContaining(name) });
  expect(await admin(`user remove ${name}`)).toMatchObject({ code: 0 });
  expect(await ann('token lookup')).toMatchObject({ code: 2 });
});

test('a line end does not pass for the empty password of an imported hash', async () => {
  const password_hash = '$2b$05$.iPIHVZVcdyiveCJfrybjOjk6EXPKfFf3GgF791aB5.51kv4DAJJG';
  await node.data('POST', 'auth/userpass/users/unset', { password_hash });
  expect((await logIn('unset', '\n')).err).toContain('invalid username or password');
});
