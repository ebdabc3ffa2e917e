import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

const path = 'sys/quotas/namespace-defaults';
let node: TestNode;
let root: TestClient;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
});
afterEach(() => root.call('DELETE', path));
afterAll(() => node.close());

const readQuota = (namespace: string): Promise<unknown> => root.read(`sys/quotas/namespace/${namespace}`);

it('gives new namespaces the defaults, and leaves existing ones unchanged', async () => {
  await root.write('sys/namespaces/old');
  await root.write(path, { max_mounts: 1, max_tokens: 7 });
  const tenant = await createKvTenant(root, 'new');
  expect((await tenant.call('POST', 'sys/mounts/more', { body: { type: 'kv' } })).text).toContain('max_mounts (1)');
  await root.write(path, { max_mounts: 2 });
  for (const name of ['old', 'new']) await root.write(`sys/namespaces/${name}`);
  await root.send('DELETE', path);
  await root.write('sys/namespaces/later');
  expect(await Promise.all(['old', 'new', 'later'].map(readQuota))).toMatchObject([
    { max_mounts: 0, max_tokens: 0 },
    { max_mounts: 1, max_tokens: 7, max_leases: 0 },
    { max_mounts: 0, max_tokens: 0 },
  ]);
});

it('gives a nested namespace only the defaults for which no ancestor has a limit', async () => {
  const tenant = await createKvTenant(root, 'outer');
  await tenant.write('sys/namespaces/middle');
  await root.write('sys/quotas/namespace/outer', { max_tokens: 100 });
  await root.write(path, { max_tokens: 7, max_requests_per_second: 500 });
  await tenant.write('middle/sys/namespaces/inner');
  expect(await readQuota('outer/middle/inner')).toMatchObject({ max_tokens: 0, max_requests_per_second: 500 });
});

it('lets no tenant read or change the defaults', async () => {
  const tenant = await createKvTenant(root, 'tenant');
  await root.write(path, { max_mounts: 3 });
  for (const method of ['GET', 'POST', 'DELETE']) {
    expect(await tenant.status(method, path)).toBe(400);
    expect(await tenant.with({ namespace: '' }).status(method, path)).toBe(403);
  }
  expect(await root.read(path, 'data.max_mounts')).toBe(3);
});

it('keeps omitted fields, and rejects empty and invalid ones', async () => {
  await root.write(path, {});
  await root.write(path, { max_mounts: 3, max_leases: 4 });
  for (const body of [{}, { max_leases: 0 }]) await root.write(path, body);
  for (const max_tokens of [-1, 1.5, 'many', [], null, ''])
    expect(await root.status('POST', path, { body: { max_mounts: 9, max_tokens } })).toBe(400);
  expect(await root.read(path)).toEqual({
    max_requests_per_second: 0,
    max_leases: 0,
    max_tokens: 0,
    max_mounts: 3,
    max_namespaces: 0,
    max_storage_bytes: 0,
  });
});
