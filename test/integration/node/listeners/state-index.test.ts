import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestResponse } from '../../../support/test-client.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

function readAtIndex(index: string): Promise<TestResponse> {
  return node.call('GET', 'secret/data/a', { headers: { 'X-Vault-Index': index } });
}

test('a write returns an index that reads accept, and a future index returns 412', async () => {
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v2' } });
  const written = await node.call('POST', 'secret/data/a', { body: { data: { a: 'b' } } });
  const index = String(written.headers['x-vault-index']);
  const fields = Buffer.from(index, 'base64').toString().split(':');
  // HashiCorp's ParseReplicationState expects four fields and a hexadecimal MAC, which may be empty.
  expect(fields).toEqual(['v1', expect.stringMatching(/^[0-9a-f]{32}$/), expect.stringMatching(/^[1-9]\d*$/), '0', '']);
  expect((await readAtIndex(index)).status).toBe(200);

  const [, cluster] = fields;
  const later = Buffer.from(`v1:${cluster}:999999999:0:`).toString('base64');
  const refused = await readAtIndex(later);
  expect([refused.status, refused.body]).toEqual([412, { errors: ['required index state not present'] }]);
  expect((await readAtIndex(`${index}, ${later}`)).status).toBe(412);
  const laterEpoch = Buffer.from(`v1:${cluster}:1:1:`).toString('base64');
  expect((await readAtIndex(laterEpoch)).status).toBe(412);
  const otherCluster = Buffer.from(`v1:${'0'.repeat(32)}:999999999:0:`).toString('base64');
  for (const ignored of [otherCluster, 'AAAA', '%%']) expect((await readAtIndex(ignored)).status).toBe(200);
});

test("a sealed node reports its status regardless of the client's index", async () => {
  const { body } = await node.call('GET', 'sys/seal-status');
  const later = Buffer.from(`v1:${String(body['cluster_id'])}:999999999:0:`).toString('base64');
  await node.call('PUT', 'sys/seal');
  for (const path of ['sys/seal-status', 'sys/health?sealedcode=200', 'sys/leader']) {
    const status = await node.client.status('GET', path, { token: '', headers: { 'X-Vault-Index': later } });
    expect([path, status]).toEqual([path, 200]);
  }
});
