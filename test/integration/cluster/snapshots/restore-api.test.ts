import { Readable } from 'node:stream';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { snapshotsFeature } from '@lockstep/server/features/cluster/snapshots/feature';
import { extractSnapshotArchive } from '@lockstep/storage/snapshot-archive/archive';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

const path = 'sys/storage/raft/snapshot';
const sys = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService');
let node: TestNode;
let noSudoToken: string;
let file: Buffer;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  const policy = `path "${path}" { capabilities = ["read", "update"] }`;
  await node.call('PUT', 'sys/policies/acl/no-sudo', { body: { policy } });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['no-sudo'] } });
  noSudoToken = (body as { auth: { client_token: string } }).auth.client_token;
  await write('saved');
  file = (await node.call('GET', path)).bytes;
  await write('later');
});
afterAll(() => node.close());

async function write(value: string): Promise<void> {
  expect((await node.call('POST', 'secret/data/a', { body: { data: { value } } })).status).toBe(200);
}

async function value(): Promise<unknown> {
  const { body } = await node.call('GET', 'secret/data/a');
  return (body as { data: { data: { value: unknown } } }).data.data.value;
}

/** Restores over gRPC and resolves with the response or the error. */
function overGrpc(messages: readonly object[], token = node.rootToken): Promise<object> {
  const method = sys['RestoreSnapshot'] ?? expect.unreachable();
  const client = new Client(node.grpc, ChannelCredentials.createInsecure());
  const metadata = new Metadata();
  metadata.set('x-vault-token', token);
  return new Promise((resolve) => {
    const { requestSerialize, responseDeserialize } = method;
    const call = client.makeClientStreamRequest(
      method.path,
      requestSerialize,
      responseDeserialize,
      metadata,
      (fault: ServiceError | null, reply) => {
        client.close();
        resolve(fault ?? { ...reply });
      },
    );
    for (const message of messages) call.write(message);
    call.end();
  });
}

const toMessages = (data: Buffer): readonly object[] =>
  Array.from({ length: Math.ceil(data.length / 1000) }, (_, at) => ({
    data: data.subarray(at * 1000, at * 1000 + 1000),
  }));

describe('rejects a restore', () => {
  test('without sudo', async () => {
    expect((await node.call('POST', path, { token: noSudoToken, body: file })).status).toBe(403);
    expect(await overGrpc(toMessages(file), noSudoToken)).toMatchObject({ code: status.PERMISSION_DENIED });
    expect(await value()).toBe('later');
  });

  test('of a truncated file over HTTP and gRPC', async () => {
    const half = file.subarray(0, file.length / 2);
    const response = await node.call('POST', path, { body: half });
    expect([response.status, response.body]).toEqual([400, { errors: ['the file is truncated'] }]);
    expect(await overGrpc(toMessages(half))).toMatchObject({
      code: status.INVALID_ARGUMENT,
      details: 'the file is truncated',
    });
    expect(await value()).toBe('later');
  });

  test('sent as a unary gRPC call', async () => {
    const { body } = await node.call('PUT', 'sys/storage/raft/snapshot-force', { token: noSudoToken });
    expect(body).toEqual({ errors: [expect.stringMatching(/^permission denied\n\* to see why/)] });
    const call = sys['Call'] ?? expect.unreachable();
    const client = new Client(node.grpc, ChannelCredentials.createInsecure());
    const metadata = new Metadata();
    metadata.set('x-vault-token', node.rootToken);
    const fault = await new Promise((resolve) => {
      const message = { operation: 'OPERATION_WRITE', path };
      client.makeUnaryRequest(call.path, call.requestSerialize, call.responseDeserialize, message, metadata, resolve);
    });
    client.close();
    expect(fault).toMatchObject({ code: status.INVALID_ARGUMENT });
  });
});

test.each([
  ['HTTP', async () => (await node.call('POST', path, { body: file })).body],
  ['gRPC', async () => ({ data: await overGrpc(toMessages(file)) })],
])('a restore over %s brings back the saved data and returns its log index', async (_transport, restore) => {
  await write('later');
  const appliedIndex = async (): Promise<number> =>
    Number((await node.call('GET', 'sys/leader')).body['raft_applied_index']);
  const before = await appliedIndex();
  const { data } = (await restore()) as { data: { index: number; snapshot_index: number; sealed?: boolean } };
  expect(await value()).toBe('saved');
  expect(data.index).toBeGreaterThan(before);
  // The applied index can be higher than the restore's index, because the node periodically writes its audit log hash
  // to the Raft log.
  expect(data.index).toBeLessThanOrEqual(await appliedIndex());
  expect([data.snapshot_index > 0, data.sealed ?? false]).toEqual([true, false]);
});

test('audits every restore attempt', () => {
  const lines: { type: string; error?: string; request: { path: string; operation: string } }[] = node.audited
    .split('\n')
    .filter((line) => line.includes(`"${path}"`))
    .map((line) => JSON.parse(line));
  const writes = lines.filter(({ request }) => request.operation === 'update');
  expect(writes.filter(({ type, error }) => type === 'response' && error === undefined)).toHaveLength(2);
  expect(writes.filter(({ error }) => error?.startsWith('invalid-input'))).toHaveLength(3);
  expect(writes.filter(({ type, error }) => type === 'response' && error?.includes('permission denied'))).toHaveLength(
    2,
  );
});

// The leader of a new cluster makes such an update by itself, to record the members' disks.
test('restores while the leader updates a member', async () => {
  const { consensus, features } = node.server.context;
  const request = { steps: [{ kind: 'update', node: consensus.status().id }], members: [] } as const;
  const outcomes: string[] = [];
  const update = (count: number): void =>
    consensus.changeMembership(request, ({ kind }) => {
      outcomes.push(kind);
      if (count > 1) update(count - 1);
    });
  const data = extractSnapshotArchive(Readable.from([file]));
  // The restorer calls this function just before it commits.
  const measureRewindMs = (): Promise<number> => {
    update(3);
    return Promise.resolve(0);
  };
  const { signal } = new AbortController();
  await features.use(snapshotsFeature).restorer.restore({ data, force: false, measureRewindMs, signal });
  await expect.poll(() => outcomes).toEqual(['changed', 'changed', 'changed']);
});
