import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { grantPolicy } from '@lockstep/test/support/tenants.fixture';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import type { Terminal } from '../../program/terminal.ts';

const node = await startTestNode({ hasKv: true });
afterAll(() => node.close());
const root = node.client;

/** Runs a command on a terminal whose user gives `answer`, and returns the questions that she saw. */
async function ask(line: string, answer = 'no', { environment, ...overrides }: Partial<Terminal> = {}) {
  const questions: string[] = [];
  const terminal = createTerminal(node.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken, ...environment });
  const prompt = async (question: string): Promise<string> => {
    questions.push(question);
    return answer;
  };
  const { code } = await runCli(line, { ...terminal, isInteractive: true, prompt, ...overrides });
  return { code, questions };
}

const askedOnce = (code: number, text: string) => ({ code, questions: [expect.stringContaining(text)] });
const notAsked = { code: 0, questions: [] };

beforeAll(async () => {
  for (const [path, type] of Object.entries({ 'old/kv': 'kv', enc: 'transit', ca: 'pki', ssh: 'ssh', otp: 'totp' }))
    await root.write(`sys/mounts/${path}`, { type });
  await root.write('sys/mounts/empty', { type: 'kv-v2' });
  await root.write('sys/namespaces/team', {});
  await root.write('team/sys/mounts/kv', { type: 'kv' });
  await root.write('old/kv/app', { user: 'a', password: 'b' });
  await root.write('cubbyhole/app', { user: 'a' });
  await root.write('otp/keys/mail', { key: 'JBSWY3DPEHPK3PXP' });
  for (const value of [1, 2, 3]) await root.write('secret/data/app', { data: { value } });
});

test.each([
  ['kv metadata delete secret/app', 'every version of secret/app'],
  ['delete /v1/secret/metadata/app/', 'every version of secret/app'],
  ['kv destroy --versions=1,2 secret/app', 'versions 1,2 of secret/app'],
  ['write secret/destroy/app versions=1', 'versions 1 of secret/app'],
  ['kv metadata put --max-versions=2 secret/app', 'destroys 2 versions'],
  ['kv metadata patch --max-versions=3 secret/app', 'destroys 1 version'],
  ['patch secret/metadata/app max_versions=1', 'destroys 3 versions'],
  ['write secret/config max_versions=99', 'only 99 versions'],
  ['kv put old/kv/app user=c', 'the field password of old/kv/app'],
  ['write old/kv/app token=c', 'the fields password, user of old/kv/app'],
  ['kv delete old/kv/app', 'the secret old/kv/app'],
  ['delete team/kv/app', 'the secret team/kv/app'],
  ['write cubbyhole/app other=1', 'of cubbyhole/app'],
  ['delete cubbyhole/app', 'the secret cubbyhole/app'],
  ['secrets disable old/kv', 'all secrets and keys in old/kv/'],
  ['delete team/sys/mounts/kv', 'all secrets and keys in kv/'],
  ['auth disable userpass', 'auth/userpass/'],
  ['namespace delete team', 'the namespace team'],
  ['delete enc/keys/a', 'the key a'],
  ['write enc/keys/a/trim min_available_version=2', 'the key a'],
  ['write enc/restore/a backup=YQ== force=true', 'the key a'],
  ['delete ca/root', 'all issuers and private keys in ca/'],
  ['delete ca/issuer/default', 'the issuer default'],
  ['delete ca/key/default', 'the private key default'],
  ['delete ssh/config/ca', 'all issuers and private keys in ssh/'],
  ['write otp/keys/mail key=GEZDGNBVGY3TQOJQ', 'the TOTP secret mail'],
  ['delete identity/oidc/key/a', 'the signing key a'],
  ['rekey --backup-delete', 'key shares'],
])('%s asks first', async (line, loss) => {
  expect(await ask(line)).toEqual(askedOnce(1, loss));
  expect(await root.read('old/kv/app', 'data')).toEqual({ user: 'a', password: 'b' });
  expect(await root.read('secret/data/app?version=1', 'data.data')).toEqual({ value: 1 });
});

test.each([
  'kv put old/kv/new a=1',
  'kv put old/kv/new a=2 b=3',
  'kv put secret/other a=1',
  'kv put secret/other b=1',
  'kv delete secret/other',
  'kv metadata put --max-versions=3 secret/other',
  'kv metadata put --cas-required=false secret/app',
  'write secret/config max_versions=0',
  'write empty/config max_versions=5',
  'write otp/keys/new key=GEZDGNBVGY3TQOJQ',
  'delete ca/roles/web',
  'kv metadata delete --output-curl-string secret/app',
])('%s destroys nothing, and does not ask', async (line) => {
  expect(await ask(line, 'no', { environment: { LOCKSTEP_IMPACT: 'off' } })).toEqual(notAsked);
});

test.each([
  ['the answer yes', '', 'yes', {}, askedOnce(0, 'the field b')],
  ['--yes', ' --yes', 'no', {}, notAsked],
  ['a script', '', 'no', { isInteractive: false, environment: { LOCKSTEP_IMPACT: 'confirm' } }, notAsked],
])('continues with %s', async (_, option, answer, terminal, expected) => {
  await root.write('old/kv/pair', { a: '1', b: '2' });
  expect(await ask(`kv put old/kv/pair a=1${option}`, answer, terminal)).toEqual(expected);
  expect(await root.read('old/kv/pair', 'data')).toEqual({ a: '1' });
});

test('asks although the impact check is off', async () => {
  const terminal = { environment: { LOCKSTEP_IMPACT: 'off' } };
  expect(await ask('kv metadata delete secret/app', 'no', terminal)).toEqual(askedOnce(1, 'every version'));
});

test('asks if the token cannot read what it would replace', async () => {
  const { token } = await grantPolicy(root, 'writer', 'path "old/kv/*" { capabilities = ["create", "update"] }');
  const terminal = { environment: { VAULT_TOKEN: token } };
  expect(await ask('kv put old/kv/app user=c', 'no', terminal)).toEqual(askedOnce(1, 'any other fields'));
});

test("asks before it clears a secret's limit if the token cannot read the mount's", async () => {
  for (const value of [1, 2]) await root.write('secret/data/limited', { data: { value } });
  const { token } = await grantPolicy(
    root,
    'limiter',
    'path "secret/metadata/*" { capabilities = ["read", "update"] }',
  );
  const terminal = { environment: { VAULT_TOKEN: token } };
  const line = 'kv metadata put --max-versions=0 secret/limited';
  expect(await ask(line, 'no', terminal)).toEqual(notAsked);
  await root.write('secret/metadata/limited', { max_versions: 10 });
  expect(await ask(line, 'no', terminal)).toEqual(askedOnce(1, 'may be lower'));
});

test('apply asks before it lowers a limit', async () => {
  const file = join(node.folder, 'limit.json');
  writeFileSync(file, JSON.stringify({ objects: { 'secret/config': { max_versions: 1 } } }));
  expect(await ask(`apply -f ${file}`)).toEqual(askedOnce(1, 'only 1 version'));
});
