import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestCallOptions } from '../../support/test-client.ts';

// Permissions follow the entity across auth methods, and changes take effect immediately.
let node: TestNode;
let accessor = '';
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/auth/approle', { body: { type: 'approle' } });
  accessor = String((await fetchData('GET', 'sys/auth/approle'))['accessor']);
  await node.call('POST', 'auth/approle/role/web', { body: { token_ttl: '1h' } });
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v1' } });
  const mine = 'path "secret/{{identity.entity.name}}/*" { capabilities = ["create", "update", "read"] }';
  await node.call('POST', 'sys/policies/acl/mine', { body: { policy: mine } });
  const ops = 'path "secret/ops" { capabilities = ["create", "update", "read"] }';
  await node.call('POST', 'sys/policies/acl/ops', { body: { policy: ops } });
});
afterAll(() => node.close());

async function fetchData(
  method: string,
  path: string,
  call: TestCallOptions = {},
): Promise<{ readonly [name: string]: unknown }> {
  return (await node.call(method, path, call)).body['data'] as { readonly [name: string]: unknown };
}

async function logIn(): Promise<{ readonly client_token: string; readonly entity_id: string }> {
  const { role_id } = await fetchData('GET', 'auth/approle/role/web/role-id');
  const { secret_id } = await fetchData('POST', 'auth/approle/role/web/secret-id', { body: {} });
  const response = await node.call('POST', 'auth/approle/login', { token: '', body: { role_id, secret_id } });
  return response.body['auth'] as { readonly client_token: string; readonly entity_id: string };
}

const write = async (token: string, path: string): Promise<number> =>
  (await node.call('POST', path, { token, body: { a: '1' } })).status;

test('logins to one role share an entity, which can be looked up by alias', async () => {
  const first = await logIn();
  const second = await logIn();
  expect(first.entity_id).toMatch(/^[0-9a-f-]{36}$/);
  expect(second.entity_id).toBe(first.entity_id);
  const { role_id } = await fetchData('GET', 'auth/approle/role/web/role-id');
  const found = await fetchData('POST', 'identity/lookup/entity', {
    body: { alias_name: role_id, alias_mount_accessor: accessor },
  });
  expect(found['id']).toBe(first.entity_id);
});

test('entity and group policies, including templates, apply to existing tokens', async () => {
  const { client_token: token, entity_id } = await logIn();
  expect(await write(token, 'secret/alice/x')).toBe(403);
  await node.call('POST', `identity/entity/id/${entity_id}`, { body: { name: 'alice', policies: ['mine'] } });
  expect([await write(token, 'secret/alice/x'), await write(token, 'secret/bob/x')]).toEqual([204, 403]);
  const inner = await fetchData('POST', 'identity/group', { body: { name: 'team', member_entity_ids: [entity_id] } });
  await node.call('POST', 'identity/group', {
    body: { name: 'ops', policies: ['ops'], member_group_ids: [inner['id']] },
  });
  expect(await write(token, 'secret/ops')).toBe(204);
  const lookup = await fetchData('GET', 'auth/token/lookup-self', { token });
  expect([lookup['policies'], lookup['identity_policies']]).toEqual([['default'], ['mine', 'ops']]);
  const { body } = await node.call('POST', 'auth/token/renew-self', { token });
  expect(body['auth']).toMatchObject({ policies: ['default', 'mine', 'ops'], identity_policies: ['mine', 'ops'] });
  const permissions = await fetchData('POST', 'sys/capabilities-self', { token, body: { paths: ['secret/ops'] } });
  expect(permissions['capabilities']).toEqual(['create', 'read', 'update']);
  await node.call('POST', 'identity/group/name/team', { body: { member_entity_ids: [] } });
  expect(await write(token, 'secret/ops')).toBe(403);
});

test('a token role’s entity alias gives tokens the permissions of that entity', async () => {
  await node.call('POST', 'auth/token/roles/jobs', { body: { allowed_entity_aliases: 'job-*', orphan: true } });
  const createToken = async (entity_alias: string) =>
    (await node.call('POST', 'auth/token/create/jobs', { body: { entity_alias, policies: ['default'] } })).body[
      'auth'
    ] as { readonly client_token: string; readonly entity_id: string };
  const first = await createToken('job-1');
  const second = await createToken('job-1');
  const other = await createToken('job-2');
  expect(second.entity_id).toBe(first.entity_id);
  expect(other.entity_id).not.toBe(first.entity_id);
  await node.call('POST', `identity/entity/id/${first.entity_id}`, { body: { policies: ['ops'] } });
  expect([await write(first.client_token, 'secret/ops'), await write(other.client_token, 'secret/ops')]).toEqual([
    204, 403,
  ]);
  await node.call('POST', `identity/entity/id/${other.entity_id}`, { body: { disabled: true } });
  const refused = await node.call('POST', 'auth/token/create/jobs', { body: { entity_alias: 'job-2' } });
  expect(refused.status).toBe(403);
});

test('a disabled entity cannot use tokens or log in until it is enabled', async () => {
  const { client_token: token, entity_id } = await logIn();
  await node.call('POST', `identity/entity/id/${entity_id}`, { body: { disabled: true } });
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
  expect(await logIn()).toBeUndefined();
  await node.call('POST', `identity/entity/id/${entity_id}`, { body: { disabled: false } });
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(200);
});

test('rejects cyclic group membership', async () => {
  const a = await fetchData('POST', 'identity/group', { body: { name: 'a' } });
  const b = await fetchData('POST', 'identity/group', { body: { name: 'b', member_group_ids: [a['id']] } });
  const response = await node.call('POST', 'identity/group/name/a', { body: { member_group_ids: [b['id']] } });
  expect([response.status, response.text]).toEqual([400, expect.stringContaining('cyclic relationship')]);
});
