// What scripts for Vault's CLI rely on. The results are those of bao 2.7.2, except as docs/reference/compatibility.md
// says.
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ hasKv: true });
  for (const line of [
    'kv put secret/app a=1',
    'kv put secret/own data=mine',
    'kv put secret/deleted a=1',
    'kv delete secret/deleted',
    'write cubbyhole/app a=1',
    'write identity/entity name=ann',
    'token create -id=known -policy=default -ttl=1h',
    'secrets enable pki',
    'write pki/root/generate/internal common_name=Root key_type=ec',
    'write pki/roles/web allow_any_name=true generate_lease=true key_type=ec ttl=1h',
  ])
    await succeed(line);
});
afterAll(() => node.close());

const lockstep = (line: string, token = node.rootToken, stdin = '') =>
  runCli(line, {
    ...createTerminal(node.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: token }),
    readStdin: async () => stdin,
  });

async function succeed(...args: Parameters<typeof lockstep>): Promise<string> {
  const { code, out, err } = await lockstep(...args);
  expect(code, err).toBe(0);
  return out;
}

describe('kv patch', () => {
  async function createToken(capabilities: string): Promise<string> {
    const policy = `path "secret/data/*" { capabilities = ${JSON.stringify(capabilities.split(' '))} }`;
    await node.data('PUT', 'sys/policies/acl/editor', { policy });
    return await succeed('token create -policy=editor -field=token');
  }

  test.each([
    ['patch', 'kv patch'],
    ['read update', 'kv patch'],
    ['read update', 'kv patch -method=rw'],
  ])('sets and removes fields in one version, with %s and %s', async (capabilities, line) => {
    const before = await succeed('kv put -field=version secret/s -', undefined, '{"a":1,"b":{"x":9007199254740993}}');
    await succeed(`${line} -remove-data=a secret/s c=3 -`, await createToken(capabilities), '{"b":{"y":2}}');
    const { text } = await node.call('GET', 'secret/data/s');
    expect(text).toContain('"data":{"b":{"x":9007199254740993,"y":2},"c":"3"}');
    expect(JSON.parse(text).data.metadata.version).toBe(Number(before) + 1);
  });

  test.each([
    ['read update', '-method=patch secret/app', /PATCH .*\nCode: 403/],
    ['update', 'secret/app', /PATCH .*\nCode: 403/],
    ['patch', '-method=rw secret/app', /GET .*\nCode: 403/],
    ['read update', '-cas=7 secret/app', /check-and-set/],
    ['create read update', 'secret/missing', /404/],
    ['read update', 'secret/deleted', /deleted/],
    ['patch', 'secret/deleted', /deleted/],
  ])('fails with %s for %s', async (capabilities, args, message) => {
    expect(await lockstep(`kv patch ${args} c=3`, await createToken(capabilities))).toEqual({
      code: 2,
      out: '',
      err: expect.stringMatching(message),
    });
  });

  test('loses no concurrent change without the patch capability', async () => {
    await succeed('kv put secret/shared first=1');
    const token = await createToken('read update');
    const keys = ['a', 'b', 'c', 'd'];
    const results = await Promise.all(keys.map((key) => lockstep(`kv patch secret/shared ${key}=1`, token)));
    const written = keys.filter((_, at) => results[at]?.code === 0);
    expect(written).not.toEqual([]);
    expect(Object.keys(JSON.parse(await succeed('read -field=data secret/data/shared')))).toEqual([
      ...written,
      'first',
    ]);
  });
});

test.each([
  ['kv get -field=data -format=json secret/app', /^\{"a":"1"\}$/],
  ['kv get -field=data secret/own', /^mine$/],
  ['kv patch -field=version secret/own b=2', /^2$/],
  ['kv list -mount=secret', /^app$/m],
  ['kv metadata put -cas-required -output-curl-string secret/app', /"cas_required":"true"/],
  ['kv metadata put -cas-required false -output-curl-string secret/app', /"cas_required":"false"/],
  ['read -field=data -format=json cubbyhole/app', /^\{"a":"1"\}$/],
  ['-tls-skip-verify=true read -output-curl-string a', /--insecure/],
  ['read -tls-skip-verify -tls-skip-verify=false -output-curl-string a', /^curl -H/],
  ['write -field=lease_id pki/issue/web common_name=a', /^pki\/issue\/web\/\S+$/],
  ['write -field=lease_duration pki/issue/web common_name=a', /^3\d{3}$/],
  ['list -wrap-ttl=1m cubbyhole', /^wrapping_token /m],
  ['list -detailed identity/entity/id', /name[^]*\bann\b/],
  ['list -detailed -format=json identity/entity/id', /"key_info"/],
  ['lease revoke -f -prefix=true pki/issue', /^Success/],
  ['token create -ttl=1h -renewable -field=token_duration', /^3600$/],
  ['token create -orphan=true -format=json', /"orphan": true/],
  ['token create -orphan=false -format=json', /"orphan": false/],
  ['token create -wrap-ttl=1m -field=wrapped_accessor', /^\S{20,}$/],
  ['token lookup -field=id known', /^known$/],
  ['token renew -i 2h known', /token_duration +2h/],
  ['login -no-store -field=token token=known', /^known$/],
  ['login -no-store -format=json known', /"auth": \{\s+"client_token": "known"/],
  ['policy list', /^default\n/],
  ['policy read -format=json default', /^ {2}"policy": /m],
  ['status -field=sealed', /^false$/],
])('%s prints %s', async (line, output) => {
  expect(await succeed(line)).toMatch(output);
});

test.each([
  ['kv get -field=a secret/deleted', 2],
  ['patch secret/data/deleted -', 2],
  ['kv patch -method=rw -output-curl-string secret/app b=2', 1],
  ['token lookup -accessor', 1],
  ['token renew -accessor', 1],
  ['token revoke -mode=orphan -self', 1],
])('%s exits with %i', async (line, code) => {
  expect(await lockstep(line, undefined, '{"data":{"a":2}}')).toMatchObject({ code, out: '' });
});

test('--field keeps the warnings', async () => {
  expect((await lockstep('write -field=serial_number pki/issue/web common_name=a tll=1m')).err).toContain('tll');
});

test('token revoke --mode spares the children, or revokes the tokens of a path', async () => {
  await succeed('write -f auth/token/roles/job');
  const parent = await succeed('token create -field=token');
  const child = await succeed('token create -role=job -policy=default -field=token', parent);
  await succeed(`token revoke -mode=orphan ${parent}`);
  expect((await lockstep('token lookup', parent)).code).toBe(2);
  await succeed('token lookup', child);
  await succeed('token revoke -mode=path auth/token/create/job');
  expect((await lockstep('token lookup', child)).code).toBe(2);
});

test('--tls-skip-verify=false overrides the environment', async () => {
  const terminal = createTerminal(node.folder, { VAULT_ADDR: node.http, VAULT_SKIP_VERIFY: 'true' });
  const { code, out } = await runCli('read -tls-skip-verify=false -output-curl-string a', terminal);
  expect([code, out.includes('--insecure')]).toEqual([0, false]);
});
