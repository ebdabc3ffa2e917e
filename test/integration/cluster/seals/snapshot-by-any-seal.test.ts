import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { openAzureAutoUnsealNode, type AzureAutoUnsealNode } from '../../../support/azure-sealed-node.fixture.ts';

// Tests restoring a snapshot into a cluster that lacks the original key file. The snapshot has two other seals: Azure
// Key Vault and key shares.
const snapshot = 'sys/storage/raft/snapshot';
let saved: AzureAutoUnsealNode;
let other: TestNode;

beforeAll(async () => {
  saved = await openAzureAutoUnsealNode({ recovery_shares: 3, recovery_threshold: 2 });
  const seals = saved.node.config.seals.filter(({ name }) => name === 'azure');
  other = await startTestNode({ change: (config) => ({ ...config, seals }) });
});
afterAll(async () => {
  await other?.close();
  await saved?.close();
});

async function exchange(node: TestNode, path: string, body?: Buffer): Promise<Buffer> {
  const response = await node.call(body === undefined ? 'GET' : 'POST', path, { body });
  if (response.status >= 300) expect.unreachable(`${path}: ${response.status} ${response.text}`);
  return response.bytes;
}

test('restores a snapshot with the remaining seal if one of two is lost', async () => {
  const { node } = saved;
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('POST', 'secret/data/a', { body: { data: { value: 'kept' } } });
  // Write during the restore. These writes use the old encryption keys but may be ordered after the restore in the
  // Raft log.
  const controller = new AbortController();
  const writers = Array.from({ length: 4 }, async (_, writer) => {
    while (!controller.signal.aborted) await other.call('POST', `cubbyhole/${writer}`, { body: { a: 1 } });
  });
  await exchange(other, `${snapshot}-force`, await exchange(node, snapshot));
  controller.abort();
  await Promise.all(writers);
  const read = { token: node.rootToken };
  await waitUntil(async () => (await other.call('GET', 'secret/data/a', read)).status === 200);
  expect((await other.call('GET', 'secret/data/a', read)).body).toMatchObject({ data: { data: { value: 'kept' } } });
  expect((await other.call('GET', 'sys/seals', read)).body).toMatchObject({
    data: { keys: ['static', 'azure', 'shamir'] },
  });
});

test("a forced restore adopts the file's keys although the seal configuration changes meanwhile", async () => {
  const { node, azure } = saved;
  other.rootToken = node.rootToken;
  const file = await exchange(node, snapshot);
  const gate = Promise.withResolvers<void>();
  azure.responseGate = gate.promise;
  const { length } = azure.requests;
  const restored = exchange(other, `${snapshot}-force`, file);
  await waitUntil(() => azure.requests.length > length);
  await other.data('PUT', 'sys/rotate');
  gate.resolve();
  await restored;
  await other.waitUntilServing();
  expect(await other.data('GET', 'sys/key-status')).toMatchObject({ term: 1 });
  await other.stop();
  await other.start();
});
