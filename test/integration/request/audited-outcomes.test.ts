import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { createShopTenant } from '../workloads/services/team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;

/** Returns the error, or `ok`, of each response line for a path. Requires a response line for each request line. */
function listOutcomes(path: string): readonly string[] {
  const lines = node.audited
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter(({ request }) => request?.path.endsWith(path));
  const responses = lines.filter(({ type }) => type === 'response');
  expect(lines).toHaveLength(2 * responses.length);
  return responses.map(({ error }) => error || 'ok');
}

test.each([
  ['an implied', 'moved/move/a', { to: 'b'.repeat(200) }, 'moved/metadata/a'],
  ['a nested', 'sys/services/web', { owner: 'shop', runs_on: { hosts: 'web' } }, 'acl/service/web'],
])('%s request is audited with the error of a quota', async (_kind, path, body, auditedPath) => {
  const name = `full-${path.length}`;
  const { admin: tenant } = await createShopTenant(root, name);
  await tenant.write('sys/mounts/moved', { type: 'kv-v2' });
  await tenant.write('moved/data/a', { data: { key: 'value' } });
  await root.write(`sys/quotas/namespace/${name}`, { max_storage_bytes: 1 });
  await expect(tenant.write(path, body)).rejects.toThrow('quota');
  await root.send('DELETE', `sys/quotas/namespace/${name}`);
  await tenant.write(path, body);
  expect(listOutcomes(auditedPath)).toEqual([expect.stringContaining('quota'), 'ok']);
});

test('only one of several concurrent moves is audited as a successful deletion', async () => {
  await root.write('sys/mounts/raced', { type: 'kv-v2' });
  await root.write('raced/data/a', { data: { key: 'value' } });
  await Promise.all(['b', 'c', 'd', 'e', 'f', 'g'].map((to) => root.status('POST', 'raced/move/a', { body: { to } })));
  expect(listOutcomes('raced/metadata/a').filter((outcome) => !outcome.includes('conflicted'))).toEqual(['ok']);
});
