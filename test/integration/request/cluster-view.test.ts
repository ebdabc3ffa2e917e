import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(async () => await node.close());

test('an alias must refer to an existing auth mount, including the token mount', async () => {
  const { body } = await node.call('GET', 'sys/auth/token');
  const alias = { name: 'ann', mount_accessor: body['accessor'] };
  const created = await node.call('POST', 'identity/entity-alias', { body: alias });
  expect(created.status).toBe(200);
  const { id } = created.body['data'] as { readonly id: string };
  const response = await node.call('GET', `identity/entity-alias/id/${id}`);
  expect(response.body['data']).toMatchObject({ mount_path: 'auth/token/', mount_type: 'token' });
  const unknown = await node.call('POST', 'identity/entity-alias', { body: { ...alias, mount_accessor: 'kv_1' } });
  expect([unknown.status, unknown.body['errors']]).toEqual([400, ['invalid mount accessor "kv_1"']]);
});

test('the OIDC issuer defaults to the cluster’s address', async () => {
  const { body } = await node.call('GET', 'identity/oidc/.well-known/openid-configuration', { token: '' });
  expect(body['issuer']).toBe(`${node.http}/v1/identity/oidc`);
});
