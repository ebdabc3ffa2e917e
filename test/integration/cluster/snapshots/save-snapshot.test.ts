import { newestFactVersion } from '@lockstep/contract/fact-version';
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { ChannelCredentials, Client, Metadata, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { extractSnapshotArchive } from '@lockstep/storage/snapshot-archive/archive';
import { inspectSnapshotStream } from '@lockstep/storage/snapshot-archive/inspect-snapshot';
import { savedSnapshotChunkBytes } from '@lockstep/storage/snapshot-archive/limits';

const path = 'sys/storage/raft/snapshot';
const canary = 'canary-7d1f-in-a-secret';
let node: TestNode;
let deniedToken: string;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('POST', `secret/data/${canary}`, { body: { data: { password: canary } } });
  const policy = `path "${path}" { capabilities = ["update", "sudo"] }`;
  await node.call('PUT', 'sys/policies/acl/denied', { body: { policy } });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['denied'] } });
  const { auth } = body as { auth: { client_token: string } };
  deniedToken = auth.client_token;
});
afterAll(() => node.close());

async function readLastSaveMs(): Promise<number> {
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
  return Math.round(Number(/^lockstep_snapshot_last_save_timestamp_seconds (.*)/m.exec(text)?.[1]) * 1000);
}

async function overGrpc(token = node.rootToken): Promise<Buffer> {
  const method =
    getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['SaveSnapshot'] ?? expect.unreachable();
  const client = new Client(node.grpc, ChannelCredentials.createInsecure());
  const metadata = new Metadata();
  metadata.set('x-vault-token', token);
  const pieces: Buffer[] = [];
  try {
    const { requestSerialize, responseDeserialize } = method;
    for await (const { data } of client.makeServerStreamRequest(
      method.path,
      requestSerialize,
      responseDeserialize,
      {},
      metadata,
    ))
      pieces.push(data);
  } finally {
    client.close();
  }
  return Buffer.concat(pieces);
}

describe('rejects a snapshot request', () => {
  test('without a token or without read', async () => {
    expect(await node.client.status('GET', path, { token: '' })).toBe(403);
    expect(await node.client.status('GET', path, { token: deniedToken })).toBe(403);
    await expect(overGrpc(deniedToken)).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
  });
});

test("accepts Vault's usual backup policy, which has no sudo", async () => {
  await node.client.write('sys/policies/acl/backup', { policy: `path "${path}" { capabilities = ["read"] }` });
  const backup = await node.client.createToken({ policies: ['backup'] });
  expect(await backup.status('GET', path)).toBe(200);
});

describe('a saved snapshot', () => {
  test.each([
    ['HTTP', async () => (await node.call('GET', path)).bytes],
    ['gRPC', () => overGrpc()],
  ])('over %s is a complete file with correct metadata', async (_transport, save) => {
    const before = Date.now();
    const bytes = await save();
    const metadata = await inspectSnapshotStream(Readable.from([bytes]));
    const inner = await buffer(Readable.from(extractSnapshotArchive(Readable.from([bytes]))));
    expect(metadata).toMatchObject({
      clusterId: node.config.clusterId,
      node: node.name,
      fileBytes: bytes.length,
      fileId: createHash('sha256').update(inner.subarray(0, -32)).digest('hex'),
      factVersion: newestFactVersion,
      sealKinds: ['static'],
      unsealShares: 0,
    });
    expect(metadata.index).toBeGreaterThan(5);
    expect(metadata.term).toBeGreaterThan(0);
    expect(metadata.records).toBeGreaterThan(10);
    expect(metadata.savedMs).toBeGreaterThanOrEqual(before);
    expect(Math.abs(metadata.logTimeMs - before)).toBeLessThan(60_000);
  });

  test('contains no plaintext keys or values', async () => {
    const bytes = await overGrpc();
    expect(bytes.includes(canary)).toBe(false);
    expect(bytes.includes('secret')).toBe(false);
    expect(bytes.includes('s/root/')).toBe(false);
  });

  test('includes every acknowledged write and can span several chunks', async () => {
    for (let n = 1; n <= 4; n++) {
      const body = { data: { blob: 'x'.repeat(savedSnapshotChunkBytes / 3) } };
      expect((await node.call('POST', `secret/data/large/${n}`, { body })).status).toBe(200);
      const { body: leader } = await node.call('GET', 'sys/leader');
      const { index, bytes } = await inspectSnapshotStream(Readable.from([await overGrpc()]));
      expect(index).toBeGreaterThanOrEqual(Number(leader['raft_applied_index']));
      expect(bytes).toBeGreaterThan((n * savedSnapshotChunkBytes) / 3);
    }
  });

  test('has its request and response audited', () => {
    const lines: { type: string; request: { path: string }; error?: string }[] = node.audited
      .split('\n')
      .filter((line) => line.includes(`"${path}"`))
      .map((line) => JSON.parse(line));
    expect(lines.filter((line) => line.type === 'response' && line.error?.includes('permission denied'))).toHaveLength(
      3,
    );
    const successful = lines.filter((line) => line.error === undefined);
    expect(successful.filter((line) => line.type === 'request')).toHaveLength(successful.length / 2);
    expect(successful.length).toBeGreaterThan(10);
  });
});

test('reports the time of the last save as a metric, also after a restart', async () => {
  const before = await readLastSaveMs();
  await node.call('GET', path, { token: deniedToken });
  expect(await readLastSaveMs()).toBe(before);
  await node.call('GET', path);
  const savedMs = await readLastSaveMs();
  expect(savedMs).toBeGreaterThan(before);
  expect(Math.abs(Date.now() - savedMs)).toBeLessThan(3_600_000);
  await node.stop();
  await node.start();
  await node.waitUntilServing();
  expect(await readLastSaveMs()).toBe(savedMs);
});
