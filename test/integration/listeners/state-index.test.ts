import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

async function sendRequest(method: string, index?: string, body?: string): Promise<Response> {
  const headers = { 'X-Vault-Token': node.rootToken, ...(index === undefined ? {} : { 'X-Vault-Index': index }) };
  return await fetch(`${node.http}/v1/secret/data/a`, {
    method,
    headers,
    ...(body === undefined ? {} : { body }),
  });
}

test('a write returns an index that reads accept, and a future index returns 412', async () => {
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v2' } });
  const written = await sendRequest('POST', undefined, '{"data":{"a":"b"}}');
  const index = written.headers.get('x-vault-index') ?? '';
  const fields = Buffer.from(index, 'base64').toString().split(':');
  // HashiCorp's ParseReplicationState expects four fields and a hexadecimal MAC, which may be empty.
  expect(fields).toEqual(['v1', expect.stringMatching(/^[0-9a-f]{32}$/), expect.stringMatching(/^[1-9]\d*$/), '0', '']);
  expect((await sendRequest('GET', index)).status).toBe(200);

  const [, cluster] = fields;
  const later = Buffer.from(`v1:${cluster}:999999999:0:`).toString('base64');
  const refused = await sendRequest('GET', later);
  expect([refused.status, await refused.json()]).toEqual([412, { errors: ['required index state not present'] }]);
  expect((await sendRequest('GET', `${index}, ${later}`)).status).toBe(412);
  const laterEpoch = Buffer.from(`v1:${cluster}:1:1:`).toString('base64');
  expect((await sendRequest('GET', laterEpoch)).status).toBe(412);
  const otherCluster = Buffer.from(`v1:${'0'.repeat(32)}:999999999:0:`).toString('base64');
  for (const ignored of [otherCluster, 'AAAA', '%%']) expect((await sendRequest('GET', ignored)).status).toBe(200);
});

test("a sealed node reports its status regardless of the client's index", async () => {
  const { body } = await node.call('GET', 'sys/seal-status');
  const later = Buffer.from(`v1:${String(body['cluster_id'])}:999999999:0:`).toString('base64');
  await node.call('PUT', 'sys/seal');
  for (const path of ['sys/seal-status', 'sys/health?sealedcode=200', 'sys/leader']) {
    const { status } = await fetch(`${node.http}/v1/${path}`, { headers: { 'X-Vault-Index': later } });
    expect([path, status]).toEqual([path, 200]);
  }
});
