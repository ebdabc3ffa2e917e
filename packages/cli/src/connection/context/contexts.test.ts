import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { openTestNode, type TestNode } from '../../program/test-node.fixture.ts';

// Two stub nodes, A and B, record the tokens that they receive. They deny every request except a token lookup.
const home = mkdtempSync(join(tmpdir(), 'lockstep-contexts-'));
const nodes = new Map<string, TestNode>();
let received: string[] = [];
/** The members that A reports. B always claims to be one. */
let members: readonly JsonObject[] = [];

beforeAll(async () => {
  for (const name of ['A', 'B']) {
    const node = await openTestNode(({ path, token, namespace }) => {
      if (path === 'sys/health' && token === undefined)
        return {
          status: 200,
          body: {
            members: name === 'A' ? members : [{ api_address: `http://${nodes.get('B')?.address}`, keys_proven: true }],
          },
        };
      received.push([name, token ?? 'none', namespace].join(' ').trim());
      return path === 'auth/token/lookup-self'
        ? { status: 200, body: { id: token } }
        : { status: 403, body: { errors: ['denied'] } };
    });
    nodes.set(name, node);
  }
});
afterAll(async () => {
  for (const node of nodes.values()) await node.close();
  rmSync(home, { recursive: true });
});

/** Runs a line that may begin with variables. `@A` and `@B` stand for the nodes' addresses. */
async function lockstep(line: string) {
  const words = line.replaceAll(/@([AB])/g, (_, name: string) => `http://${nodes.get(name)?.address}`).split(' ');
  const variables = words.filter((word) => /^[A-Z_]+=/.test(word));
  received = [];
  const environment = Object.fromEntries(variables.map((word) => word.split('=')));
  return await runCli(words.slice(variables.length), createTerminal(home, environment));
}

beforeEach(async () => {
  rmSync(home, { recursive: true });
  members = [];
  for (const line of [
    'login -address=@A file-token',
    'context set a -address=@A -namespace=shop',
    'context set b -address=@B',
    'login -context=a a-token',
    'context use a',
  ])
    expect(await lockstep(line)).toMatchObject({ code: 0 });
});

test.each([
  ['read x', 'A a-token shop', 'The token came from the context "a".'],
  ['read -ns=/ x', 'A a-token', 'the context "a"'],
  ['read -context=b x', 'B none', 'No token was given'],
  ['LOCKSTEP_CONTEXT=b read x', 'B none', 'No token was given'],
  ['read -context=a -address=@B x', 'B none shop', 'because the one in the context "a" is for http://'],
  ['read -address=@A x', 'A file-token', 'The token came from ~/.vault-token.'],
  ['read -address=@B x', 'B none', 'because the one in ~/.vault-token is for http://'],
  ['VAULT_ADDR=@B read x', 'B none', 'because the one in ~/.vault-token is for http://'],
  ['logout -address=@B', '', 'the token in ~/.vault-token is for'],
  ['print token -address=@B', '', 'there is no token'],
  ['VAULT_ADDR=@A/ read x', 'A file-token', 'The token came from ~/.vault-token.'],
  ['VAULT_ADDR=@B VAULT_TOKEN=env read x', 'B env', 'The token came from VAULT_TOKEN.'],
  ['VAULT_ADDR=@B VAULT_TOKEN=env VAULT_NAMESPACE=n read -context=a x', 'A a-token shop', 'the context "a"'],
  ['VAULT_ADDR=@A LOCKSTEP_TOKEN=env read -context=a x', 'A env shop', 'The token came from LOCKSTEP_TOKEN.'],
  ['VAULT_TOKEN=env read x', '', 'VAULT_TOKEN is set without an address'],
  ['login -context=a -address=@B b-token', '', 'cannot store a token for'],
  ['logout -context=a -address=@B', '', 'the token in the context "a" is for'],
  ['read -context=c x', '', 'there is no context "c"'],
  ['read -context=../a x', '', "a context's name must have"],
])('%s sends "%s"', async (line, request, message) => {
  expect((await lockstep(line)).err).toContain(message);
  expect(received.join()).toBe(request);
});

test("debug sends a context's token to no other address that it is given", async () => {
  await lockstep(`debug -node=@B -output=${join(home, 'bundle.tar.gz')}`);
  expect(new Set(received.filter((line) => line.startsWith('B')))).toEqual(new Set(['B none']));
});

test('keeps the token only while the address stays the same', async () => {
  await lockstep('context set a -namespace=');
  await lockstep('read x');
  expect(received).toEqual(['A a-token']);
  expect((await lockstep('context set a -address=@B')).err).toContain('Log in again');
  await lockstep('read x');
  expect(received).toEqual(['B none']);
});

/** Runs a line, and returns who received which token. */
async function send(line: string): Promise<string> {
  await lockstep(line);
  return received.join();
}

test('sends a token that vault login stored only to the address in the environment, and in no context', async () => {
  writeFileSync(join(home, '.vault-token'), 'vault-token');
  expect(await send('VAULT_ADDR=@B read x')).toBe('B vault-token');
  expect(await send('VAULT_ADDR=@B read -address=@B x')).toBe('B vault-token');
  expect(await send('VAULT_ADDR=@B read -address=@A x')).toBe('A none');
  expect((await lockstep('read -address=@A x')).err).toContain('set it in LOCKSTEP_ADDR');
  expect(received).toEqual(['A none']);
  expect(await send('read -context=b x')).toBe('B none');
});

test.each([
  [true, 'B member-token'],
  [false, 'B none'],
])('sends the token to another member only if it had proven the keys at the login: %s', async (isProven, request) => {
  members = [{ api_address: `http://${nodes.get('B')?.address}`, keys_proven: isProven }];
  await lockstep('login -address=@A member-token');
  members = [];
  expect(await send('read -address=@B x')).toBe(request);
  expect(readFileSync(join(home, '.vault-token'), 'utf8')).toBe('member-token');
});

test('sends the token to a member that joined after the login, and remembers it', async () => {
  members = [{ api_address: `http://${nodes.get('B')?.address}`, keys_proven: true }];
  expect(await send('read -address=@B x')).toBe('B file-token');
  members = [];
  expect(await send('read -address=@B x')).toBe('B file-token');
});

test('prints the stored token if no address is named, and adds the address of a second login with it', async () => {
  expect((await lockstep('print token -context=')).out).toBe('file-token\n');
  await lockstep('login -address=@B file-token');
  expect([await send('read -address=@A x'), await send('read -address=@B x')]).toEqual([
    'A file-token',
    'B file-token',
  ]);
});

describe('a token helper', () => {
  const helper = join(home, 'token helper');
  const setting = `token_helper = ${JSON.stringify(helper)}`;
  const read = (file: string): string => readFileSync(join(home, file), 'utf8');
  const writeHelper = (script: string): void =>
    writeFileSync(helper, `#!/bin/sh\ncd '${home}'\n${script}`, { mode: 0o700 });
  beforeEach((context) => {
    context.skip(process.platform === 'win32', 'the helper is a shell script');
    rmSync(join(home, '.vault-token'));
    writeFileSync(join(home, '.vault'), setting);
    writeHelper(`echo "$1 $VAULT_ADDR" >> calls
      case $1 in get) [ ! -f held ] || /bin/cat held;; store) /bin/cat > held;; erase) /bin/rm held;; esac`);
  });

  test('stores, returns and erases the token, which goes only to its cluster', async () => {
    expect((await lockstep('login -address=@A kept')).err).toContain(`kept in the token helper ${helper}`);
    expect([read('held'), read('calls')]).toEqual(['kept', `store http://${nodes.get('A')?.address}\n`]);
    expect([await send('read -address=@A x'), await send('VAULT_ADDR=@B read x')]).toEqual(['A kept', 'B none']);
    expect((await lockstep('logout -address=@A')).code).toBe(0);
    expect(['held', '.vault-token'].filter((file) => existsSync(join(home, file)))).toEqual([]);
  });

  test("holds a context's token, and never gives a context another one's", async () => {
    await lockstep('login -context=a first');
    expect(read('.config/lockstep/contexts/a.json')).not.toMatch(/first|a-token/);
    expect(await send('read x')).toBe('A first shop');
    await lockstep('login -context=b second');
    expect([await send('read x'), await send('read -context=b x')]).toEqual(['A none shop', 'B second']);
    await lockstep('logout');
    expect(read('held')).toBe('second');
  });

  test.each<[string, string, string | Buffer]>([
    ['.bao', '', setting],
    ['other', `VAULT_CONFIG_PATH=~/other `, setting],
    ['other', `BAO_CONFIG_PATH=${join(home, 'other')} `, JSON.stringify({ token_helper: helper })],
    ['.vault', '', `\uFEFF# A comment\r\n${setting}\r\n`],
    ['.vault', '', Buffer.from(`\uFEFF${setting}`, 'utf16le')],
  ])('is found in %s %s', async (file, variable, content) => {
    rmSync(join(home, '.vault'));
    writeFileSync(join(home, file), content);
    await lockstep(`${variable}login -address=@A kept`);
    expect(read('held')).toBe('kept');
  });

  test('that fails, or is configured wrongly, never leads to a plain file', async () => {
    writeHelper('echo "locked: $(/bin/cat)" >&2; exit 3');
    expect((await lockstep('login -address=@A kept')).err).toContain('store the token (exit code 3): locked: (token)');
    expect((await lockstep('read -address=@A x')).err).toContain('No token was sent, because the token helper');
    writeFileSync(join(home, '.vault'), `token_helper = ${helper}`);
    expect(await lockstep('login -address=@A kept')).toMatchObject({
      code: 1,
      err: expect.stringContaining('invalid'),
    });
    expect([received, existsSync(join(home, '.vault-token'))]).toEqual([[], false]);
  });

  test("is not configured by Ansible's password in ~/.vault", async () => {
    writeFileSync(join(home, '.vault'), 'pa$$ "word');
    await lockstep('login -address=@A plain');
    expect(read('.vault-token')).toBe('plain');
  });
});

test('lists contexts without their tokens, and forgets a deleted one', async () => {
  expect(statSync(join(home, '.config/lockstep/contexts/a.json')).mode & 0o777).toBe(0o600);
  expect((await lockstep('context list')).out).toMatch(/^\* +a +http\S+ +shop\/ +yes\n +b +http\S+ +no$/m);
  for (const line of ['context delete a', 'context delete a']) expect((await lockstep(line)).code).toBe(0);
  const listed = JSON.parse((await lockstep('context list -format=json')).out);
  expect(listed).toMatchObject([{ name: 'b', current: false }]);
});
