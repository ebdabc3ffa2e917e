import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { listClusterFiles } from '../config/cluster-file/file-options.ts';
import { readClusterFile } from '../config/cluster-file/read-file.ts';
import { parseKeyValues } from './key-values.ts';
import { type CliResult, createTerminal, runCli } from './run-cli.fixture.ts';
import type { Terminal } from './terminal.ts';
import { openTestNode, type StubRequest } from './test-node.fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'text-input-'));
let writes: StubRequest[] = [];
let lastToken: string | undefined;
const node = await openTestNode((request) => {
  lastToken = request.token;
  if (/internal\/ui\/mounts\/(auth|aws|database)\//.test(request.path)) return { status: 200, body: { data: {} } };
  if (request.path.includes('internal/ui/mounts'))
    return { status: 200, body: { request_id: '1', data: { path: 'secret/', type: 'kv', options: { version: '2' } } } };
  if (request.operation === 'read') return { status: 404, body: { errors: [] } };
  writes.push(request);
  return { status: 200, body: { data: { version: 1 } } };
});
const environment = { LOCKSTEP_ADDR: `http://${node.address}`, LOCKSTEP_TOKEN: 'token' };
beforeEach(() => {
  writes = [];
});
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

function save(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const lockstep = async (line: string, terminal: Partial<Terminal> = {}): Promise<CliResult> =>
  await runCli(line, { ...createTerminal(folder, environment), ...terminal });
const withStdin = (text: string): Partial<Terminal> => ({ readStdin: async () => text });
const getStored = (): unknown => writes.at(-1)?.data['data'];

async function expectRefusal(line: string, message: string, terminal?: Partial<Terminal>): Promise<void> {
  const { code, err } = await lockstep(line, terminal);
  expect(err).toContain(message);
  expect(err).not.toContain('swordfish');
  expect([code, writes]).toEqual([1, []]);
}

describe.each([
  ['with a byte order mark', (text: string) => Buffer.from(`\uFEFF${text}`)],
  ['in UTF-16LE', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['in UTF-16BE', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
])('a file %s', (_name, encode) => {
  it.each([
    ['KEY=@', 'key.txt', 'swördfish'],
    ['@', '.env', 'KEY=swördfish\r\n'],
    ['@', 'a.JSON', '{"KEY": "swördfish"}\r\n'],
    ['@', 'a.YAML', 'KEY: swördfish\r\n'],
  ])('gives the clean value with kv put %s%s', async (prefix, name, text) => {
    await lockstep(`kv put secret/a ${prefix}${save(name, encode(text))}`);
    expect(getStored()).toEqual({ KEY: 'swördfish' });
  });

  it('gives the clean policy', async () => {
    const policy = 'path "a" { capabilities = ["read"] }';
    await lockstep(`policy write a ${save('a.hcl', encode(policy))}`);
    expect(writes.at(-1)?.data).toEqual({ policy });
  });

  it('gives the clean token', async () => {
    save('.vault-token', encode('stored\r\n'));
    await lockstep('write a/b c=d', { environment: { LOCKSTEP_ADDR: environment.LOCKSTEP_ADDR } });
    expect(writes.at(-1)?.token).toBe('stored');
  });

  it('gives the clean value in a cluster file', () => {
    save('key.txt', encode('swordfish\r\n'));
    const file = save('cluster.yaml', encode('secrets:\r\n  secret/a:\r\n    key: { file: key.txt }\r\n'));
    expect(readClusterFile(file, {})[0]?.data).toEqual({ key: 'swordfish' });
  });
});

describe('a field from stdin or a file', () => {
  it.each(['', '\n', '\r\n'])('refuses the input %j, as from a command that failed', async (text) => {
    await expectRefusal('kv patch secret/a KEY=-', 'stdin has no value for KEY', withStdin(text));
  });

  it.each([
    ['key\n', 'key'],
    ['key\r\n', 'key'],
    [' key ', ' key '],
    ['one\ntwo\n', 'one\ntwo\n'],
  ])('stores %j from stdin as %j', async (text, value) => {
    const { err } = await lockstep('kv put secret/a KEY=-', withStdin(text));
    expect([getStored(), err]).toEqual([{ KEY: value }, '']);
  });

  it.each(['', 'key\r\n', 'a\0b'])('keeps %j from a file', async (text) => {
    await lockstep(`kv put secret/a KEY=@${save('key.txt', text)}`);
    expect(getStored()).toEqual({ KEY: text });
  });

  it.each(['key\n', 'key\r\n\r\n', '\nkey'])('warns that kv put keeps the line ends of %j', async (text) => {
    const { err } = await lockstep(`kv put secret/a password=@${save('key.txt', text)}`);
    expect(getStored()).toEqual({ password: text });
    expect(err).toContain('Warning: password keeps the line end');
  });

  it('sends a field named __proto__, which the node refuses, and does not omit it', async () => {
    await expect(parseKeyValues(['__proto__=a', 'b=c'], createTerminal(folder, {})).then(Object.keys)).resolves.toEqual(
      ['__proto__', 'b'],
    );
  });
});

describe.each(['swordfish\n', '\uFEFFswordfish\r\n', '\nswordfish\n\n'])('a credential in the file %j', (text) => {
  it.each([
    ['write auth/userpass/users/ann', 'password'],
    ['write auth/ldap/config', 'bindpass'],
    ['write auth/oidc/config', 'oidc_client_secret'],
    ['write auth/kubernetes/config', 'token_reviewer_jwt'],
    ['write auth/token/lookup-accessor', 'accessor'],
    ['write aws/config/root', 'secret_key'],
    ['patch database/config/shop', 'password'],
    ['login --no-store --method=ldap username=ann', 'password'],
  ])('has no line end in %s %s=@FILE', async (command, field) => {
    await lockstep(`${command} ${field}=@${save('credential', text)}`);
    expect(writes.at(-1)?.data).toEqual({ [field]: 'swordfish' });
  });

  it('is the token of login token=@FILE', async () => {
    const { err } = await lockstep(`login --no-store token=@${save('token', text)}`);
    expect([lastToken, err.includes('swordfish')]).toEqual(['swordfish', false]);
  });
});

describe('write KEY=@FILE', () => {
  it.each([
    ['secret/a', 'password', 'one\n'],
    ['aws/a', 'key', 'one\n'],
    ['aws/a', 'password', 'one\ntwo\n'],
    ['auth/userpass/login/ann', 'password', 'one\n'],
  ])('keeps the line ends in %s %s=%j', async (path, field, text) => {
    await lockstep(`write ${path} ${field}=@${save('value', text)}`);
    expect(writes.at(-1)?.data).toEqual({ [field]: text });
  });
});

describe('JSON and YAML', () => {
  it.each([
    ['{\n  "a": "swordfish",\n  // comment\n  "b": 1\n}', 'line 3 has a comment'],
    ['{\n  "a":\n  // comment\n  "swordfish"\n}', 'line 3 has a comment'],
    ['{\n  "a": "swordfish",\n}', 'line 3 closes an object or a list after a comma'],
    ['{\n  "a": 1,\n\n  "b": swordfish\n\n\n\n}', 'line 4 has an unexpected character'],
    ['{\n  "a": "swordfish"', 'line 2 ends before the value is complete'],
  ])('names the line and the cause of the mistake in %j', async (text, message) => {
    await expectRefusal(`kv put secret/a @${save('a.json', text)}`, `a.json is not valid JSON: ${message}`);
  });

  it('reads a YAML file whose lines look like assignments', async () => {
    const file = save('a.yml', 'KEY: swordfish==\nURL: db?ssl=true\nTEXT: |-\n  one\n  two\n');
    await lockstep(`kv put secret/a @${file}`);
    expect(getStored()).toEqual({ KEY: 'swordfish==', URL: 'db?ssl=true', TEXT: 'one\ntwo' });
  });

  it('says that stdin has YAML', async () => {
    await expectRefusal('kv put secret/a -', 'stdin looks like YAML', withStdin('# note\nKEY: swordfish==\n'));
  });

  it.each(['True', 'FALSE', 'NULL', '0123'])('refuses the unquoted %s in a secret', async (word) => {
    await expectRefusal(`kv put secret/a @${save('a.yaml', `A: a\nB: ${word}`)}`, 'a.yaml:2: YAML would not keep');
    const file = save('cluster.yaml', `secrets:\n  secret/a:\n    DEBUG: ${word}\n`);
    expect(() => readClusterFile(file, {})).toThrow('cluster.yaml:3: YAML would not keep');
  });

  it('reads True as a switch outside a secret, and ignores empty documents', () => {
    const file = save('cluster.yaml', '---\n# none\n---\nobjects:\n  a/b: { on: True }\n---\n---\n');
    expect(readClusterFile(file, {})[0]?.data).toEqual({ on: true });
  });

  it('lists the cluster files of a directory in any letter case', () => {
    mkdirSync(join(folder, 'cluster'));
    const files = [save('cluster/TEAM.YAML', ''), save('cluster/main.yaml', '')];
    expect(listClusterFiles({ file: [join(folder, 'cluster')] })).toEqual(files);
  });

  const envelope = { request_id: 'id', lease_id: '', lease_duration: 0, renewable: false, warnings: null };

  it('stores only the secret of the output of kv get', async () => {
    const data = { data: { KEY: 'value' }, metadata: { version: 3, created_time: '2026-01-01T00:00:00Z' } };
    const { err } = await lockstep('kv put secret/b -', withStdin(JSON.stringify({ ...envelope, data })));
    expect(getStored()).toEqual({ KEY: 'value' });
    expect(err).toContain('stdin is a whole response');
  });

  it('stores any other response as it is, with a warning', async () => {
    const response = { ...envelope, data: { certificate: 'text' } };
    const { err } = await lockstep('kv put secret/b -', withStdin(JSON.stringify(response)));
    expect(getStored()).toEqual(response);
    expect(err).toMatch(/Warning: stdin is a whole response.*--field=data/);
  });
});

describe('limits', () => {
  const mebibyte = 1024 * 1024;

  it.each([
    ['kv put secret/a @', 'deep.json', `{"a":${'['.repeat(5_000)}`, 'has more than 64 levels of nesting'],
    ['kv put secret/a @', 'wide.json', `{"a":[${'1,'.repeat(100_001)}1]}`, 'has more than 100000 values'],
    ['kv put secret/a v=@', 'disk.img', '\0'.repeat(4 * mebibyte + 1), 'is larger than the limit of 4 MiB'],
    ['kv put secret/a @', 'large.env', `A=${'a'.repeat(mebibyte)}`, 'is larger than the limit of 1 MiB'],
    ['kv put secret/a v=@', 'large.txt', 'a'.repeat(2 * mebibyte), 'is larger than the limit of 1.5 MiB'],
    ['policy write a ', 'large.hcl', `#${'a'.repeat(mebibyte)}`, 'is larger than the limit of 512 KiB'],
  ])('refuses %s%s', async (command, name, text, message) => {
    await expectRefusal(command + save(name, text), `${name} ${message}`);
  });

  it('refuses a secret in YAML with too many tokens', async () => {
    const file = save('wide.yaml', `a: [${'a,'.repeat(100_000)}]`);
    await expectRefusal(`kv put secret/a @${file}`, 'more than 200000 tokens');
  });

  it('does not count the brackets and commas in a JSON string', async () => {
    const value = `\\"${'[,'.repeat(100_001)}`;
    await lockstep('kv put secret/a -', withStdin(JSON.stringify({ value })));
    expect(getStored()).toEqual({ value });
  });

  it.each([
    [`policies:\n  a: ${'a'.repeat(mebibyte)}`, 'large.yaml:2: the policy a is larger than the limit of 512 KiB'],
    [`objects:\n  a/b: { c: ${'a'.repeat(1.5 * mebibyte)} }`, 'large.yaml:2: a/b is larger than the limit of 1.5 MiB'],
  ])('refuses a resource that no node would accept (%#)', async (text, message) => {
    await expectRefusal(`plan -f ${save('large.yaml', text)}`, message);
  });
});

describe('errors', () => {
  it('says where a token with an invisible character came from', async () => {
    const terminal = { environment: { LOCKSTEP_ADDR: environment.LOCKSTEP_ADDR, VAULT_TOKEN: 'swordfish\u200B' } };
    await expectRefusal('write a/b c=d', 'the token has the character U+200B', terminal);
    await expectRefusal('write a/b c=d', 'The token came from VAULT_TOKEN', terminal);
  });

  it('names an option with an invisible character', async () => {
    await expectRefusal('write --wrap-ttl=1h\u200B a/b c=d', '--wrap-ttl must contain only printable ASCII');
  });

  it('reports an unexpected error in one line, and its details only on request', async () => {
    const readStdin = async (): Promise<string> => JSON.parse('swordfish');
    expect(await lockstep('write a/b -', { readStdin })).toEqual({
      code: 1,
      out: '',
      err: 'Error: unexpected SyntaxError; for the details, which may quote a secret, set LOCKSTEP_DEBUG=1\n',
    });
    const { err } = await lockstep('write a/b -', { readStdin, environment: { ...environment, LOCKSTEP_DEBUG: '1' } });
    expect(err).toContain('text-input.test.ts');
  });
});

it('drops the empty lines around a piped value', async () => {
  await lockstep('kv put secret/app key=-', withStdin('swordfish\r\n\r\n'));
  expect(getStored()).toEqual({ key: 'swordfish' });
});

it('refuses a Windows path whose backslashes would become line ends', async () => {
  const text = String.raw`DIR="C:\new\swordfish"`;
  await expectRefusal('kv put secret/app -', 'line 1: the value looks like a Windows path', withStdin(text));
  await lockstep('kv put secret/app -', withStdin(String.raw`A="C:\data"` + '\n' + String.raw`B="C:\\new"`));
  expect(getStored()).toEqual({ A: String.raw`C:\data`, B: String.raw`C:\new` });
});

it('names a variable that .env text sets twice', async () => {
  const { err } = await lockstep('kv put secret/app -', withStdin('A=1\nA=2\n'));
  expect(err).toContain('Kept the last of several lines for A.');
  expect(getStored()).toEqual({ A: '2' });
});

it('writes to a mount that is named v1', async () => {
  await lockstep('kv put --mount=v1 old/b key=1');
  expect(writes.map(({ path }) => path)).toEqual(['v1/data/old/b']);
});
