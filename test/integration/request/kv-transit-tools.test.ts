import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

test('upgrading a KV mount to version 2 loses no acknowledged write', async () => {
  await node.call('POST', 'sys/mounts/kv', { body: { type: 'kv' } });
  const paths = Array.from({ length: 40 }, (_, i) => `app/${i}`);
  const write = async (path: string, value: number): Promise<boolean> =>
    (await node.call('POST', `kv/${path}`, { body: { value } })).status === 204;
  await Promise.all(paths.map((path) => write(path, 0)));
  // Writes continue while the mount is upgraded.
  const unversioned = Promise.all(paths.map((path) => write(path, 1)));
  const upgraded = node.call('POST', 'sys/mounts/kv/tune', { body: { options: { version: '2' } } });
  const acknowledged = await unversioned;
  expect((await upgraded).status).toBe(204);
  for (const [i, path] of paths.entries()) {
    const { status, body } = await node.call('GET', `kv/data/${path}`);
    expect(status).toBe(200);
    expect(body['data']).toMatchObject({ data: { value: acknowledged[i] === true ? 1 : 0 }, metadata: { version: 1 } });
  }
  expect((await node.call('GET', 'kv/app/0')).status).toBe(404);
  expect((await node.call('POST', 'sys/mounts/kv/tune', { body: { options: { version: '1' } } })).status).toBe(400);
});

test('transit signs with slow keys in worker threads and reports partial batch failures in the status', async () => {
  await node.call('POST', 'sys/mounts/transit', { body: { type: 'transit' } });
  await node.call('POST', 'transit/keys/slow', { body: { type: 'ecdsa-p521' } });
  for (const scheme of [{}, { prehashed: true }]) {
    const request = { input: 'aGVsbG8=', ...scheme };
    const signed = await node.call('POST', 'transit/sign/slow', { body: request });
    expect(signed.status).toBe(200);
    const { signature } = signed.body['data'] as { readonly signature: string };
    const checked = await node.call('POST', 'transit/verify/slow', { body: { ...request, signature } });
    expect(checked.body['data']).toEqual({ valid: true });
  }
  const batch_input = [{ input: 'aGVsbG8=', signature: 'vault:v1:AAAA' }];
  expect((await node.call('POST', 'transit/verify/slow', { body: { batch_input } })).status).toBe(200);
  const items = { batch_input: [{ plaintext: 'YQ==' }, { plaintext: '!' }] };
  expect((await node.call('POST', 'transit/encrypt/app', { body: items })).status).toBe(400);
  const tolerant = { ...items, partial_failure_response_code: 207 };
  expect((await node.call('POST', 'transit/encrypt/app', { body: tolerant })).status).toBe(207);
});

test('transit encryption does not write to the log', async () => {
  await node.call('POST', 'transit/keys/quick', { body: {} });
  const lastIndex = async (): Promise<number> =>
    Number((await node.call('GET', 'sys/leader')).body['raft_committed_index']);
  const before = await lastIndex();
  const requests = 30;
  for (let at = 0; at < requests; at++)
    expect((await node.call('POST', 'transit/encrypt/quick', { body: { plaintext: 'YQ==' } })).status).toBe(200);
  // A few Raft log entries are expected, because the node stores its latest audit log hash twice a second.
  expect((await lastIndex()) - before).toBeLessThan(requests);
});

test('sys/tools provides hashes and random bytes without a mount', async () => {
  const hashed = await node.call('POST', 'sys/tools/hash/sha2-256', { body: { input: 'aGVsbG8=' } });
  expect(hashed.body['data']).toEqual({ sum: '2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824' });
  const random = await node.call('POST', 'sys/tools/random/16', { body: { format: 'hex' } });
  expect(random.body['data']).toEqual({ random_bytes: expect.stringMatching(/^[0-9a-f]{32}$/) });
});
