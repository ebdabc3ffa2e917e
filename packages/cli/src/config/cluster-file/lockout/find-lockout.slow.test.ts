import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultPolicyText } from '@lockstep/policy/built-in';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../../program/program.ts';

const home = mkdtempSync(join(tmpdir(), 'lockstep-lockout-'));
const allow = (path: string): string =>
  `path "${path}" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }\n`;
const ann = 'auth/people/users/ann';
const bob = 'auth/people/users/bob';
const ci = 'auth/approle/role/ci';
const base = {
  auth: { people: { type: 'userpass' }, approle: { type: 'approle' } },
  policies: { admin: allow('*'), web: allow('web/*'), team: allow('sys/policies/acl/web') },
  objects: {
    [ann]: { password: 'a-long-password', token_policies: ['admin'] },
    [bob]: { password: 'a-long-password' },
    [ci]: { token_policies: ['admin'] },
  },
  identity: {
    'entities/bob': { aliases: { 'auth/people': 'bob' } },
    'groups/ops': { policies: ['admin'], members: ['bob'] },
  },
};
const tokens = new Map<string, string>();
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  expect(await lockstep('root', ['apply'], base)).toMatchObject({ code: 0 });
  const logIn = async (name: string, path: string, body: Record<string, unknown>, token = node.rootToken) =>
    tokens.set(name, Object((await node.call('POST', path, { body, token })).body['auth'])['client_token']);
  for (const name of ['ann', 'bob']) await logIn(name, `auth/people/login/${name}`, { password: 'a-long-password' });
  const { role_id } = Object((await node.call('GET', `${ci}/role-id`)).body['data']);
  const { secret_id } = Object((await node.call('POST', `${ci}/secret-id`)).body['data']);
  await logIn('ci', 'auth/approle/login', { role_id, secret_id });
  await logIn('child', 'auth/token/create', {}, tokens.get('ann'));
  await logIn('team', 'auth/token/create', { policies: ['team'] });
});

afterAll(async () => {
  await node.close();
  rmSync(home, { recursive: true });
});

async function lockstep(caller: string, args: readonly string[], content: object, answer?: string) {
  const file = join(home, 'cluster.yaml');
  writeFileSync(file, JSON.stringify(content));
  let err = '';
  const code = await run([...args, '-f', file], {
    print: () => undefined,
    printError: (line) => (err += line),
    readStdin: async () => '',
    promptHidden: undefined,
    prompt: answer === undefined ? undefined : async () => answer,
    environment: { VAULT_ADDR: node.http, VAULT_TOKEN: caller === 'root' ? node.rootToken : tokens.get(caller) },
    homeDirectory: home,
  });
  return { code, err };
}

const losses = ['sys/auth', 'auth/people/users', 'auth/approle/role'];
const deny = 'path "sys/*" { capabilities = ["deny"] }';
const group = (policies: string[], members: string[]) => ({ policies, members });

test.each([
  ['ann', 'deleting sys/policies/acl/admin', { policies: { web: allow('web/*') } }],
  ['ann', 'changing sys/policies/acl/admin', { policies: { admin: allow('apps/*') } }],
  ['bob', 'changing sys/policies/acl/Admin', { policies: { Admin: allow('*') + deny } }],
  ['ann', 'changing sys/policies/acl/default', { policies: { ...base.policies, default: deny } }],
  ['ann', 'deleting sys/auth/people', { auth: { approle: base.auth.approle } }],
  ['child', 'deleting sys/auth/people', { auth: { approle: base.auth.approle } }],
  ['ann', `deleting ${ann}`, { objects: { [bob]: {} } }],
  ['ann', `changing ${ann} removes your access`, { objects: { [ann]: { token_policies: ['web'] } } }],
  ['ann', `changing ${ann} removes your access`, { objects: { [ann]: { policies: 'web' } } }],
  ['ann', 'token_bound_cidrs', { objects: { [ann]: { token_policies: 'admin', token_bound_cidrs: '127.0.0.9' } } }],
  ['ann', 'token_ttl', { objects: { [ann]: { token_policies: 'admin', token_ttl: 1 } } }],
  ['ci', 'token_max_ttl', { objects: { [ci]: { token_policies: 'admin', token_max_ttl: '8s' } } }],
  ['ci', `deleting ${ci}`, { objects: { [`${ci}-2`]: { token_policies: ['admin'] } } }],
  ['ci', `changing ${ci} removes your access`, { objects: { [ci]: { token_policies: [] } } }],
  ['bob', 'deleting identity/group/name/ops', { identity: { 'groups/dev': group(['web'], ['bob']) } }],
  ['bob', 'changing identity/group/name/ops', { identity: { 'groups/ops': group(['web'], ['bob']) } }],
  [
    'bob',
    'changing identity/group/name/ops',
    { identity: { 'groups/ops': group(['admin'], []), 'groups/sre': group(['admin'], ['bob']) } },
  ],
  [
    'bob',
    'changing identity/entity/name/bob',
    { identity: { 'entities/bob': { aliases: { people: 'bob' }, disabled: true } } },
  ],
  ['bob', 'changing identity/entity/name/bob', { identity: { 'entities/bob': { aliases: { people: 'rob' } } } }],
  ['bob', 'changing identity/entity/name/bob', { identity: { 'entities/bob': {} } }],
  ['bob', 'changing identity/group/name/ops', { identity: { 'groups/ops': { policies: ['admin'] } } }],
  ['ann', `changing ${ann} removes your access`, { objects: { [ann]: {} } }],
  ['bob', 'creating identity/entity/name/rob', { identity: { 'entities/rob': { aliases: { people: 'bob' } } } }],
])('refuses to lock out %s: %s', async (caller, reason, content) => {
  const result = await lockstep(
    caller,
    ['apply', '--prune', '--yes', ...losses.map((path) => `--accept-loss=${path}`)],
    content,
  );
  expect(result).toEqual({ code: 1, err: expect.stringContaining(reason) });
  expect((await lockstep(caller, ['drift'], base)).code).toBe(0);
});

test.each([
  ['ann', { policies: { admin: allow('sys/*') } }],
  ['ann', { objects: { [ann]: { token_policies: ['admin', 'web'], token_ttl: '2h' } } }],
  ['ann', { identity: { 'groups/ops': group([], []) } }],
  ['bob', { identity: { 'groups/sre': group(['admin'], ['bob']) } }],
  ['ci', { auth: { approle: base.auth.approle }, objects: { [ci]: base.objects[ci] } }],
  ['ann', { objects: { [ann]: { policies: 'admin,web' } } }],
  ['root', { policies: { web: deny } }],
])('plan finds no lockout for %s: %j', async (caller, content) => {
  expect(await lockstep(caller, ['plan', '--prune'], content)).toEqual({ code: 0, err: '' });
});

test('a caller that cannot read its own policy can change another', async () => {
  expect((await lockstep('team', ['apply'], { policies: { web: deny } })).code).toBe(0);
});

test('--prune finds and reverts a grant in the default policy, unless the file declares that policy', async () => {
  const policy = allow('*');
  await node.call('PUT', 'sys/policies/acl/default', { body: { policy } });
  const { policies } = base;
  expect((await lockstep('root', ['apply'], { policies })).code).toBe(0);
  expect(
    (await lockstep('root', ['drift', '--prune'], { ...base, policies: { ...policies, default: policy } })).code,
  ).toBe(0);
  expect((await lockstep('root', ['drift', '--prune'], base)).code).toBe(2);
  // This file declares none of the cluster's logins.
  expect((await lockstep('root', ['apply', '--prune'], { policies })).err).toContain('--prune kept');
  expect((await node.call('GET', 'sys/policies/acl/default')).body['data']).toMatchObject({
    policy: defaultPolicyText,
  });
});

test('deletion needs confirmation, and a lockout also needs --force', async () => {
  const content = { policies: { web: deny } };
  const args = ['apply', '--prune', '--force'];
  expect((await lockstep('ann', ['plan', '--prune'], content)).err).toContain('removes your access');
  expect(await lockstep('ann', args, content)).toEqual({ code: 1, err: expect.stringContaining('--yes') });
  expect((await lockstep('ann', args, content, '')).code).toBe(1);
  expect((await node.call('GET', 'sys/policies/acl/admin')).status).toBe(200);
  await lockstep('ann', args, content, 'yes');
  expect((await node.call('GET', 'sys/policies/acl/admin')).status).toBe(404);
});
