import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { createTerminal, runCli } from './run-cli.fixture.ts';

// Tests the global options, and the commands that share this node.
const home = mkdtempSync(join(tmpdir(), 'lockstep-options-'));
let node: TestNode;

const lockstep = async (line: string | readonly string[], token = node.rootToken) =>
  await runCli(
    line,
    createTerminal(home, {
      VAULT_ADDR: node.http,
      VAULT_CACERT: node.caFile,
      VAULT_TOKEN: token,
      VAULT_CLIENT_TIMEOUT: '60',
    }),
  );

async function succeed(line: string | readonly string[], token?: string): Promise<string> {
  const { code, out, err } = await lockstep(line, token);
  expect(code, err).toBe(0);
  return out;
}

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  for (const line of [
    'secrets enable -path=team/kv -version=2 kv',
    'secrets enable -path=old kv',
    'secrets enable pki',
    'kv put team/kv/app/db a=1',
    'secrets enable -path=shared kv',
    'kv put shared/-address=other.example a=1',
  ])
    await succeed(line);
});
afterAll(async () => {
  await node?.close();
  rmSync(home, { recursive: true });
});

test.each([
  ['apply -f none.yaml -output-policy', 'apply does not support --output-policy'],
  ['kv rollback -version=1 team/kv/app/db -output-policy', 'kv rollback does not support'],
  ['-output-curl-string snapshot save file', 'snapshot save does not support --output-curl-string'],
  ['run -output-curl-string -- true', 'run does not support'],
  ['read -output-curl-string -output-policy a', 'cannot be used with'],
  ['agent status -context=prod', 'agent status does not support --context'],
  ['policy fmt -format=yaml a.hcl', 'policy fmt does not support --format=yaml'],
])('refuses %s', async (line, message) => {
  expect(await lockstep(line)).toMatchObject({ code: 1, out: '', err: expect.stringContaining(message) });
});

describe('-format=yaml', () => {
  test.each(['secrets list', 'policy list', 'lease list none/'])('%s has the data of its JSON', async (line) => {
    const text = await succeed(`${line} -format=yaml`);
    expect(text).not.toContain('":');
    expect(parse(text)).toEqual(JSON.parse(await succeed(`${line} -format=json`)));
  });

  test('keeps strings, numbers and a single field as they are', async () => {
    writeFileSync(
      join(home, 'a.json'),
      '{"on": "no", "big": 12345678901234567890, "f": 1.10, "json": "{\\"a\\": 1}\\n"}',
    );
    await succeed(`kv put old/yaml @${join(home, 'a.json')}`);
    const text = await succeed('kv get -format=yaml old/yaml');
    for (const line of ['"on": "no"', 'big: 12345678901234567890', 'f: 1.10']) expect(text).toContain(`  ${line}\n`);
    expect(await succeed('kv get -format=yaml -field=json old/yaml')).toBe('{"a": 1}\n');
  });
});

test('-output-curl-string prints a command that does the work, without the token', async () => {
  const value = `it's "$(exit)" \\ \`x\``;
  const command = await succeed(['kv', 'put', '-output-curl-string', 'old/a b', `a=${value}`]);
  expect(command).not.toContain(node.rootToken);
  expect((await lockstep(['kv', 'get', 'old/a b'])).code).toBe(2);
  await promisify(execFile)('sh', ['-c', command], { env: { PATH: process.env['PATH'], VAULT_TOKEN: node.rootToken } });
  expect(await succeed(['kv', 'get', '-field=a', 'old/a b'])).toBe(value);
});

test.each([
  ['kv put team/kv/new a=1', 'team/kv/data/new', '"create", "update"'],
  ['kv list team/kv/app/', 'team/kv/metadata/app', '"list"'],
  ['kv list -r team/kv', 'team/kv/metadata', '"scan"'],
  ['audit list', 'sys/audit', '"read", "sudo"'],
  ['auth list', 'sys/auth', '"read"'],
  ['auth enable userpass', 'sys/auth/userpass', '"create", "update", "sudo"'],
  ['lease list', 'sys/leases/lookup', '"list", "sudo"'],
])('-output-policy prints a policy that allows %s', async (line, path, capabilities) => {
  const policy = await succeed(`${line} -output-policy`);
  expect(policy).toBe(`path "${path}" {\n  capabilities = [${capabilities}]\n}\n`);
  await succeed(['write', 'sys/policies/acl/printed', `policy=${policy}`]);
  await succeed(line, await succeed('token create -policy=printed -field=token'));
});

test('kv copy and kv move stay within a mount, and kv put takes -force', async () => {
  await succeed('kv put -force team/kv/first/a key=one');
  expect((await lockstep('kv move team/kv/first/a other/a')).err).toContain('same mount');
  expect(await succeed('kv copy team/kv/first/a team/kv/first/b')).toContain('Success! Copied');
  await succeed('kv get team/kv/first/a');
  for (const paths of ['first/a third', '-r first/ third'])
    expect(await lockstep(`kv move -dry-run -mount=team/kv ${paths}`)).toMatchObject({ code: 2 });
  expect(JSON.parse(await succeed('kv move -r -format=json -mount=team/kv first/ second')).data).toEqual({ count: 2 });
  expect(await succeed('kv get -field=key team/kv/second/b')).toContain('one');
});

test('kv rollback writes an earlier version again, unless it is deleted or missing', async () => {
  for (const line of ['put team/kv/r a=1', 'put team/kv/r a=2', 'delete team/kv/r']) await succeed(`kv ${line}`);
  for (const version of [2, 9])
    expect((await lockstep(`kv rollback -version=${version} team/kv/r`)).err).toMatch(/is deleted|does not exist/);
  expect(await succeed('kv rollback -version=1 team/kv/r')).toMatch(/^version +3$/m);
  expect(await succeed('kv get -field=a team/kv/r')).toBe('1');
});

test.each([
  ['kv get -wrap-ttl=1m team/kv/app/db', /^wrapping_token /m],
  ['path-help pki/roles/web', /allowed_domains \(list\)/],
  ['operator raft list-peers', /^Node +Address +State +Voter\n.*\n\d+ +127\S+ +leader +true\n$/],
  ['lease list none/', /^Keys\n----\n$/],
  ['pki role list', /^Keys\n----\n$/],
  ['lease stuck', /^No leases are stuck/],
  ['help --all', /^Use secrets:\n[^]*^Log in:\n {2}login[^]*^Other commands:\n[^]*^ {2}help /m],
])('prints the result of %s', async (line, pattern) => {
  expect(await succeed(line)).toMatch(pattern);
});

test("fits tables to a terminal, other than those of Vault's commands", async () => {
  const terminal = createTerminal(home, {
    VAULT_ADDR: node.http,
    VAULT_CACERT: node.caFile,
    VAULT_TOKEN: node.rootToken,
  });
  const print = async (line: string) => (await runCli(line, { ...terminal, width: 60 })).out;
  expect(await print('cluster members')).toMatch(/^(?:.{1,60}\n)+ {2}API: https:\S+\n\n/);
  expect(await succeed('cluster members')).toMatch(/^Id .* API\n.*\n.* https:\S+\n\n/);
  for (const line of ['secrets list --detailed', 'kv get team/kv/app/db'])
    expect(await print(line)).toBe(await succeed(line));
});

test('auth tune sets the listing visibility', async () => {
  await succeed('auth enable --path=listed userpass');
  await succeed('auth tune --listing-visibility=unauth listed');
  expect(await succeed('read --field=listing_visibility sys/auth/listed/tune')).toBe('unauth');
});

test('auth explain prints one line for each failure', async () => {
  await succeed('auth enable -path=people userpass');
  await succeed('write auth/people/users/ann password=correct-horse');
  for (const password of ['a', 'b']) await lockstep(`write auth/people/login/ann password=${password}`);
  expect(await succeed('auth explain')).toMatch(
    /^Time .* Reason\n.*\n(\S+ +auth\/people\/ +ann .* the password is wrong\n){2}$/,
  );
});

test('logout revokes the stored token unless it is a root token, and can be repeated', async () => {
  const token = await succeed('token create -policy=default -field=token');
  for (const [stored, line, message, code] of [
    [token, 'logout -no-revoke', 'It was not revoked', 0],
    [token, 'logout', 'It was revoked', 2],
    [node.rootToken, 'logout', 'It is a root token', 0],
  ] as const) {
    await succeed(`login ${stored}`, '');
    expect(await succeed(line)).toContain(message);
    expect(existsSync(join(home, '.vault-token'))).toBe(false);
    expect((await lockstep('token lookup', stored)).code).toBe(code);
  }
  expect(await succeed('logout')).toContain('There is no token');
});

test('policy fmt changes no file if one is invalid, or with -check', async () => {
  const good = join(home, 'good.hcl');
  const bad = join(home, 'bad.hcl');
  writeFileSync(good, 'path "a" {capabilities=["read"]}');
  writeFileSync(bad, 'path "a" {capabilities=["raed"]}');
  expect((await lockstep(`policy fmt ${good} ${bad}`)).err).toContain('bad.hcl: policy: line 1');
  expect(await lockstep(`policy fmt -check ${good}`)).toMatchObject({ code: 1, out: `${good}\n` });
  await succeed(`policy fmt ${good}`);
  expect(readFileSync(good, 'utf8')).toBe('path "a" {\n  capabilities = ["read"]\n}\n');
  await succeed(`policy fmt -check ${good}`);
});

test.each([
  ['polic', 'policy'],
  ['-format json kv ro', 'rollback'],
  ['kv get -fo', '-format'],
  ['kv -format=y', '-format=yaml'],
  ['apply -output', ''],
  ['kv get te', 'team/kv/'],
  ['kv get team/kv/app/', 'team/kv/app/db'],
  ['kv get -wrap-ttl=1m -output-policy -mount team/kv ap', 'app/'],
  ['kv get -address=http://127.0.0.1:1 te', ''],
  ['kv put -mount=shared ', ''],
  ['kv put shared/', 'shared/-address=other.example'],
  ['read pki/rol', 'pki/roles/'],
  ['read sys/policies/acl/def', 'sys/policies/acl/default'],
  ['policy read def', 'default'],
  ['secrets tune ol', 'old/'],
  ['policy write web ', ':files'],
])('completes "%s"', async (line, expected) => {
  expect((await succeed(`__complete ${line}`)).replace(/\t.*/g, '').trimEnd()).toBe(expected);
});
