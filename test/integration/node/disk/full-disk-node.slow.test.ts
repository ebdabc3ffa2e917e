import { existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { ballastFileName } from '@lockstep/server/disk/ballast';
import { peerLogPositionFileName } from '@lockstep/server/disk/high-water-mark-file';
import { quarantineFileName } from '@lockstep/server/disk/quarantine-file';

const MiB = 1024 * 1024;
const stopFreeBytes = 256 * MiB;
const warnFreeBytes = 1024 * MiB;
const ballastBytes = 3 * MiB + 5;
let node: TestNode;

beforeAll(async () => {
  const disk = { stopFreeBytes, warnFreeBytes, ballastBytes };
  node = await startTestNode({ change: (config) => ({ ...config, disk }) });
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('POST', 'secret/data/a', { body: { data: { x: '1' } } });
});
afterAll(() => node?.close());

const write = (): ReturnType<TestNode['call']> => node.call('POST', 'secret/data/a', { body: { data: { x: '1' } } });

/** Sets the free space and waits until the node reports and enforces the given disk level. */
async function setFreeSpace(freeBytes: number, level: string): Promise<void> {
  node.freeBytes = freeBytes;
  await waitUntil(async () => (await node.call('GET', 'sys/health')).body['disk'] === level);
  const expected = level === 'ok' || level === 'low' ? 200 : 507;
  await waitUntil(async () => (await write()).status === expected);
}

async function readMetric(name: string): Promise<number> {
  const response = await node.call('GET', 'sys/metrics');
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(response.text)?.[1]);
}

function writeOverGrpc(): Promise<ServiceError | null> {
  const client = new Client(node.grpc, ChannelCredentials.createInsecure());
  const definition = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['Call'] ?? expect.unreachable();
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${node.rootToken}`);
  const request = { operation: 'OPERATION_WRITE', path: 'secret/data/a', data_json: Buffer.from('{"data":{"x":"3"}}') };
  return new Promise<ServiceError | null>((resolve) => {
    const { path, requestSerialize, responseDeserialize } = definition;
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, metadata, resolve);
  }).finally(() => client.close());
}

test('a full disk rejects HTTP and gRPC writes, reporting free space, required space and the remedy', async () => {
  await setFreeSpace(180 * MiB, 'full');
  const refused = await write();
  expect(refused.status).toBe(507);
  const [message] = refused.body['errors'] as readonly string[];
  expect(message).toMatch(
    /^the disk is almost full: node \d+ \(the leader\) has 180 MiB free and needs 256 MiB; nothing was changed; free space there, or delete the file ballast if its data directory has one/,
  );
  const fault = await writeOverGrpc();
  expect(fault?.code).toBe(status.RESOURCE_EXHAUSTED);
  expect(fault?.details).toBe(message);
  expect(node.logged).toMatch(/"event":"disk-space","disk":"full","freeBytes":188743680/);
});

test('does not claim a lack of space while it waits to resume writes', async () => {
  await setFreeSpace(180 * MiB, 'full');
  node.freeBytes = 266 * MiB;
  await waitUntil(async () => (await write()).text.includes('has 266 MiB free'));
  expect((await write()).text).toContain('has 266 MiB free, but had less than 256 MiB within the last 30 seconds');
});

test('a node with a full disk stays ready and serves reads, deletes, revocations and compaction', async () => {
  await setFreeSpace(warnFreeBytes * 2, 'ok');
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const { accessor, client_token: token } = created.body['auth'] as { accessor: string; client_token: string };
  await setFreeSpace(180 * MiB, 'full');
  expect((await node.call('GET', 'secret/data/a')).body['data']).toMatchObject({ data: { x: '1' } });
  expect((await node.call('GET', 'sys/health')).status).toBe(200);
  expect((await node.call('POST', 'auth/token/revoke-accessor', { body: { accessor } })).status).toBeLessThan(300);
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
  expect((await node.call('DELETE', 'secret/data/a')).status).toBeLessThan(300);
  expect((await node.call('POST', 'sys/storage/raft/compact', { body: {} })).status).toBe(200);
  expect(await readMetric('lockstep_disk_free_bytes')).toBe(180 * MiB);
  expect(await readMetric('lockstep_disk_stop_bytes')).toBe(stopFreeBytes);
  expect(await readMetric('lockstep_disk_level')).toBe(2);
});

test('low disk space only warns, and writes resume when space is freed', async () => {
  await setFreeSpace(180 * MiB, 'full');
  await setFreeSpace(600 * MiB, 'low');
  expect(await readMetric('lockstep_disk_level')).toBe(1);
});

test('warns if a second copy of the state would not fit', async () => {
  await setFreeSpace(1536 * MiB, 'ok');
  // A sparse file stands in for 2 GiB of tables.
  const file = join(node.config.dataDirectory, 'state', 'state-1', 'sparse');
  writeFileSync(file, '');
  truncateSync(file, 2048 * MiB);
  await setFreeSpace(1536 * MiB, 'low');
  expect(await readMetric('lockstep_state_size_bytes')).toBeGreaterThan(2048 * MiB);
  expect(await readMetric('lockstep_disk_warn_bytes')).toBeGreaterThan(stopFreeBytes + 2560 * MiB);
  expect(node.logged).toMatch(/"event":"disk-space","disk":"low","freeBytes":1610612736,.*"stateBytes":21\d{8}/);
  rmSync(file);
  await setFreeSpace(1536 * MiB, 'ok');
});

test('refuses writes if the largest compaction would not fit', async () => {
  const file = join(node.config.dataDirectory, 'state', 'state-1', 'sparse.sst');
  writeFileSync(file, '');
  truncateSync(file, 2048 * MiB);
  await setFreeSpace(800 * MiB, 'full');
  expect((await node.call('POST', 'secret/data/a', { body: { data: { b: 'c' } } })).status).toBe(507);
  rmSync(file);
  await setFreeSpace(800 * MiB, 'low');
});

test('an exhausted disk rejects even deletes', async () => {
  await setFreeSpace(stopFreeBytes / 4 - 1, 'exhausted');
  expect((await node.call('DELETE', 'secret/data/a')).status).toBe(507);
  await setFreeSpace(warnFreeBytes * 2, 'ok');
});

test('a full disk, which cannot count wrong passwords, does not reveal the right one', async () => {
  await setFreeSpace(2 ** 40, 'ok');
  await node.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } });
  await node.call('POST', 'auth/userpass/users/ann', { body: { password: 'right', token_type: 'batch' } });
  const logIn = async (password: string): Promise<number> =>
    (await node.call('POST', 'auth/userpass/login/ann', { body: { password } })).status;
  expect(await logIn('right')).toBe(200);
  await setFreeSpace(180 * MiB, 'full');
  expect([await logIn('wrong'), await logIn('right')]).toEqual([507, 507]);
});

test('creates and recreates the ballast file only when plenty of space is free', async () => {
  const file = join(node.config.dataDirectory, ballastFileName);
  await setFreeSpace(2 ** 40, 'ok');
  await waitUntil(async () => existsSync(file));
  expect(statSync(file)).toMatchObject({ size: ballastBytes });
  await setFreeSpace(180 * MiB, 'full');
  rmSync(file);
  // The node must not recreate its reserve (ballast) file in the space that the operator just freed.
  await setFreeSpace(600 * MiB, 'low');
  expect(existsSync(file)).toBe(false);
  await setFreeSpace(2 ** 40, 'ok');
  await waitUntil(async () => existsSync(file));
});

test('a node stays quarantined after a restart, reports its health and rejects requests with the reason', async () => {
  await node.stop();
  expect(existsSync(join(node.config.dataDirectory, peerLogPositionFileName))).toBe(false);
  writeFileSync(join(node.config.dataDirectory, quarantineFileName), 'its log ends at entry 3\n');
  await node.open();
  await waitUntil(async () => (await node.call('GET', 'sys/health')).body['quarantined'] === true);
  const health = await node.call('GET', 'sys/health?standbyok=true');
  expect(health.status).toBe(503);
  const refused = await node.call('GET', 'secret/data/a');
  expect(refused.status).toBe(503);
  expect(String(refused.body['errors'])).toMatch(
    /rolled back to an earlier state \(its log ends at entry 3\).*remove it from the cluster/,
  );
  expect(readFileSync(join(node.config.dataDirectory, quarantineFileName), 'utf8')).toBe('its log ends at entry 3\n');
});
