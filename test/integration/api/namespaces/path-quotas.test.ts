// The expected values of rate limits are those of OpenBao 2.7.2. Only Vault Enterprise has lease count quotas.
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

let node: TestNode;
let root: TestClient;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await createKvTenant(await createKvTenant(root, 'q'), 'dev');
  await root.write('sys/mounts/kv', { type: 'kv' });
  await root.write('kv/secret', { owner: 'root' });
});
afterAll(() => node.close());

it.each([
  [{ path: 'q' }, 'q/', ['q/kv'], ['kv', 'q/dev/kv']],
  [{ path: 'q/', inheritable: true }, 'q/', ['q/kv', 'q/dev/kv'], ['kv']],
  [{ path: 'q/dev/kv' }, 'q/dev/kv/', ['q/dev/kv'], ['kv', 'q/kv']],
  [{ path: 'q/kv/sec*' }, 'q/kv/sec*', ['q/kv'], ['kv', 'q/dev/kv']],
  [{ path: 'kv' }, 'kv/', ['kv'], ['q/kv']],
])('a rate limit on %j has the path %s and covers %j', async (fields, stored, covered, others) => {
  const quota = `sys/quotas/rate-limit/${randomUUID()}`;
  onTestFinished(async () => {
    await root.send('DELETE', quota);
  });
  await root.write(quota, { ...fields, rate: 1, interval: '1h' });
  expect(await root.read(quota)).toMatchObject({ ...fields, path: stored });
  for (const mount of [...others, ...covered.slice(0, 1)])
    expect(await root.status('GET', `${mount}/secret`)).toBe(200);
  for (const mount of covered) expect(await root.status('GET', `${mount}/secret`)).toBe(429);
});

it('refuses a quota on a mount that the namespace does not have', async () => {
  const { text } = await root.call('POST', 'sys/quotas/rate-limit/none', { body: { path: 'q/none/', rate: 1 } });
  expect(text).toContain(String.raw`invalid mount path \"none/\"`);
});

it('a lease count quota covers a mount of a namespace, or all its mounts', async () => {
  for (const mount of ['q/sys/mounts/a', 'q/sys/mounts/b', 'sys/mounts/a']) {
    await root.write(mount, { type: 'ssh' });
    await root.write(`${mount.replace('sys/mounts/', '')}/roles/r`, {
      key_type: 'otp',
      default_user: 'u',
      cidr_list: '127.0.0.0/8',
    });
  }
  await root.write('sys/quotas/lease-count/mount', { path: 'q/a', max_leases: 1 });
  await root.write('sys/quotas/lease-count/namespace', { path: 'q', max_leases: 2 });
  const statuses = [];
  for (const mount of ['q/a', 'q/a', 'q/b', 'q/b', 'a', 'a', 'a'])
    statuses.push(await root.status('POST', `${mount}/creds/r`, { body: { ip: '127.0.0.1' } }));
  expect(statuses).toEqual([200, 429, 200, 429, 200, 200, 200]);
});
