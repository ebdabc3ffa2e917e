import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { newSweepCursor, sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { keysPerExpirySweepMax } from '@lockstep/server/limits';
import { idempotencyTtlMs } from '@lockstep/server/apply/idempotency';
import { readPlaintextFromDisk } from '../../../support/plaintext-on-disk.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

// The leader deletes expired records in the background, with no effect visible to clients.
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
});
afterAll(() => node.close());

async function readSweptCount(): Promise<number> {
  const { text } = await node.call('GET', 'sys/metrics', { token: node.metricsToken });
  return Number(/^lockstep_swept_keys_total (\d+)$/m.exec(text)?.[1]);
}

async function listAccessors(): Promise<readonly string[]> {
  const { body } = await node.call('LIST', 'auth/token/accessors');
  return (body['data'] as { readonly keys: readonly string[] }).keys;
}

interface CreatedToken {
  readonly client_token: string;
  readonly accessor: string;
}

async function newToken(body: object, token?: string): Promise<CreatedToken> {
  const response = await node.call('POST', 'auth/token/create', {
    body: { ...body },
    ...(token === undefined ? {} : { token }),
  });
  return response.body['auth'] as CreatedToken;
}

test('an idempotency record replays the response for ten minutes and is then swept', async () => {
  const headers = { 'Idempotency-Key': randomUUID() };
  const write = async (): Promise<unknown> =>
    (
      (await node.call('POST', 'secret/data/once', { body: { data: { a: 1 } }, headers })).body['data'] as {
        version: number;
      }
    ).version;
  expect([await write(), await write()]).toEqual([1, 1]);
  node.advance(idempotencyTtlMs - 5_000);
  expect(await write()).toBe(1);
  const before = await readSweptCount();
  node.advance(10_000);
  await waitUntil(async () => (await readSweptCount()) > before);
  expect(await write()).toBe(2);
});

describe('tokens', () => {
  test('sweeps expired tokens and their unexpired descendants, and keeps other tokens', async () => {
    const parent = await newToken({ policies: ['root'], ttl: '1h' });
    const child = await newToken({ policies: ['root'], ttl: '10h' }, parent.client_token);
    const grandchild = await newToken({ policies: ['root'], ttl: '10h' }, child.client_token);
    const other = await newToken({ policies: ['default'], ttl: '2h' });
    node.advance(3_600_000);
    for (const { client_token: token } of [parent, child, grandchild])
      expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
    const gone = [parent, child, grandchild].map(({ accessor }) => accessor);
    await waitUntil(async () => !(await listAccessors()).some((accessor) => gone.includes(accessor)));
    expect(await listAccessors()).toContain(other.accessor);
    expect((await node.call('GET', 'auth/token/lookup-self', { token: other.client_token })).status).toBe(200);
  });

  test('sweeps non-expiring descendants of a revoked token', async () => {
    const parent = await newToken({ policies: ['root'] });
    const child = await newToken({ policies: ['root'] }, parent.client_token);
    await node.call('POST', 'auth/token/revoke', { body: { token: parent.client_token } });
    await waitUntil(async () => !(await listAccessors()).includes(child.accessor));
  });
});

test('a paused cluster keeps the leases of expired tokens until it is resumed, but not of limited-use ones', async () => {
  const { client: root } = node;
  await root.write('sys/mounts/pki', { type: 'pki' });
  await root.write('pki/root/generate/internal', { common_name: 'root', key_type: 'ec', ttl: '700h' });
  await root.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '600h' });
  const expired = await newToken({ policies: ['root'], ttl: '1h' });
  const child = await newToken({ policies: ['root'], ttl: '10h' }, expired.client_token);
  const limited = await newToken({ policies: ['root'], ttl: '10h', num_uses: 5 });
  const expiredLimited = await newToken({ policies: ['root'], ttl: '1h', num_uses: 5 });
  const tokens = [expired, child, limited, expiredLimited].map(({ client_token: token }) => token);
  const leaseIds: unknown[] = [];
  for (const token of tokens)
    leaseIds.push(await root.with({ token }).write('pki/issue/web', { common_name: 'a' }, 'lease_id'));
  const { bytes } = await node.call('GET', 'sys/storage/raft/snapshot');

  const seal = { type: 'static', key_file: join(node.configFile, '../../seal.key') };
  const copy = await startTestNode({ settings: { seal } });
  onTestFinished(() => copy.close());
  copy.advance(5 * 3_600_000);
  await copy.client.write('sys/storage/raft/snapshot-force', bytes);
  const operator = copy.client.with({ token: node.rootToken });
  await waitUntil(async () => (await operator.status('GET', 'sys/mounts')) === 200);
  const listKept = async (): Promise<readonly boolean[]> => {
    const leases = (await operator.read('sys/leases/search', 'data.leases')) as { id: string; revoking: boolean }[];
    return leaseIds.map((leaseId) => leases.some(({ id, revoking }) => id === leaseId && !revoking));
  };
  await expect.poll(async () => (await listKept()).slice(2), { timeout: 10_000 }).toEqual([false, false]);
  // A child takes two further rounds.
  const cursor = newSweepCursor();
  for (let round = 0; round < 3; round++)
    await sweepExpiredRecords(copy.server.context.runtime, performance.now() + 10_000, cursor);
  expect(await listKept()).toEqual([true, true, false, false]);
  for (const token of tokens) expect(await operator.with({ token }).status('GET', 'auth/token/lookup-self')).toBe(403);

  await operator.write('sys/leases/resume', {});
  await expect.poll(listKept, { timeout: 10_000 }).toEqual([false, false, false, false]);
});

test('purges a disabled mount from disk over several transactions', async () => {
  await node.call('POST', 'sys/mounts/brief', { body: { type: 'kv', options: { version: '2' } } });
  // Write more keys than one cleanup batch can delete. Each secret uses two storage keys: its data and its metadata.
  await node.call('POST', 'brief/config', { body: { max_versions: keysPerExpirySweepMax } });
  const writes = Array.from({ length: keysPerExpirySweepMax + 1 }, (_, n) => n);
  for (let at = 0; at < writes.length; at += 10)
    await Promise.all(
      writes
        .slice(at, at + 10)
        .map((n) => node.call('POST', `brief/data/${n}`, { body: { data: { canary: 'CANARY' } } })),
    );
  const before = await readSweptCount();
  expect((await node.call('DELETE', 'sys/mounts/brief')).status).toBe(204);
  await waitUntil(async () => (await readSweptCount()) >= before + 2 * (keysPerExpirySweepMax + 1));
  await node.stop();
  const { state } = await readPlaintextFromDisk(node.config);
  expect([state.includes('secret/'), state.includes('CANARY'), state.includes('disabled/')]).toEqual([
    true,
    false,
    false,
  ]);
});
