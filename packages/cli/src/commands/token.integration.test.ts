import { globSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../program.ts';

let node: TestNode;
let adminToken = '';

// The administrator of docs/operations/cluster-file.md gets `admin` through a group.
beforeAll(async () => {
  node = await startTestNode();
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<string> =>
    (await node.call('POST', path, { body })).text;
  const policy = 'path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo"] }';
  await write('sys/policies/acl/admin', { policy });
  await write('sys/policies/acl/web', { policy: 'path "apps/*" { capabilities = ["read"] }' });
  await write('sys/auth/userpass', { type: 'userpass' });
  await write('auth/userpass/users/mia', { password: 'password' });
  const { auth } = JSON.parse(await write('auth/userpass/login/mia', { password: 'password' }));
  await write('identity/group', { name: 'operators', policies: ['admin'], member_entity_ids: [auth.entity_id] });
  await write('auth/token/roles/child', { allowed_policies: ['web'] });
  await write('auth/token/roles/orphan', { allowed_policies: ['web'], orphan: true });
  adminToken = auth.client_token;
});
afterAll(() => node.close());

async function createToken(options: string): Promise<{ readonly warning: string; readonly isAdmin: boolean }> {
  const isWrapped = options.includes('-wrap-ttl');
  let out = '';
  let warning = '';
  const code = await run(
    ['token', 'create', `-field=${isWrapped ? 'wrapping_token' : 'token'}`, ...options.split(' ')],
    {
      print: (text) => {
        out += text;
      },
      printError: (text) => {
        warning += text;
      },
      readStdin: async () => '',
      promptHidden: undefined,
      environment: { LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: adminToken },
      homeDirectory: tmpdir(),
    },
  );
  expect(code, warning).toBe(0);
  let token = out.trim();
  if (isWrapped) token = JSON.parse((await node.call('POST', 'sys/wrapping/unwrap', { token })).text).auth.client_token;
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).text).toContain('"web"');
  return { warning, isAdmin: (await node.call('GET', 'sys/policies/acl/admin', { token })).status !== 403 };
}

test.each([
  ['-policy=web', '-orphan'],
  ['-policy=web -type=batch', '-orphan'],
  ['-policy=web -wrap-ttl=1m', '-orphan'],
  ['-policy=web -wrap-ttl=1m -type=batch', '-orphan'],
  ['-role=child', 'orphan=true'],
])("warns that a token created with %s has the policies of its creator's entity", async (options, advice) => {
  const { warning, isAdmin } = await createToken(options);
  expect(isAdmin).toBe(true);
  expect(warning).toMatch(/^WARNING! .*entity.*: admin\./);
  expect(warning).toContain(advice);
});

test.each([
  '-orphan -policy=web',
  '-orphan -policy=web -type=batch -wrap-ttl=1m',
  '-role=orphan',
  '-role=orphan -type=batch -wrap-ttl=1m',
])('a token created with %s has no other access', async (options) => {
  expect(await createToken(options)).toEqual({ warning: '', isAdmin: false });
});

test('every example creates a token that inherits no entity', () => {
  const cwd = join(import.meta.dirname, '../../../..');
  const files = globSync(['README.md', 'docs/**/*.md', 'packages/{cli,console}/src/**/*.{ts,tsx}'], { cwd });
  const examples = files.flatMap(
    (file) => readFileSync(join(cwd, file), 'utf8').match(/lockstep token create [-].*/g) ?? [],
  );
  expect(examples.length).toBeGreaterThan(5);
  // A token for another namespace never gets its creator's entity.
  expect(examples.filter((example) => !/ --(orphan|namespace)\b/.test(example))).toEqual([]);
});
