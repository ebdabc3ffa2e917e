import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readConfig } from '@lockstep/server/node/config';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, type DevNodeFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '../../support/cluster/ports.ts';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';
import { writeQuarantineReason } from '@lockstep/server/disk/quarantine-file';
import { exitCodeCorrupt } from '@lockstep/server/node/exit-codes';
import {
  type SingleUseCredentials,
  enableEngines,
  issueCredentials,
  trySingleUseCredentials,
} from './single-use.fixture.ts';
import { recoveryCommandBytesMax } from '@lockstep/server/node/recovery/limits';
import { type RecoveryResult, recoverNode, type RecoverOptions } from '@lockstep/server/node/recovery/recover-node';

// Tests forced recovery after two of three nodes are permanently lost. The tests share state and run in order.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-recover-'));
/** Generous timeout for cold starts and elections on a busy machine. */
const readyTimeoutMs = 120_000;
const pollIntervalMs = 50;
/** Wall-clock time during recovery, deliberately far earlier than the timestamps in the Raft log. */
const nowMs = Date.UTC(2020, 0, 1, 3);
let cluster: ClusterFiles;
let nodes: readonly Node[];
let rootToken: string;
let share: string;
let oldCredentials: SingleUseCredentials;
let database: PostgresqlTestServer;

interface Node extends DevNodeFiles {
  readonly process: NodeProcess;
  readonly data: string;
}

beforeAll(async () => {
  database = await startPostgresql();
  cluster = await openClusterFiles({ directory, nodes: 3, basePort: nextBasePort(), plainHttp: false });
  nodes = cluster.nodes.map((files) => {
    const config: object = JSON.parse(readFileSync(files.configFile, 'utf8'));
    writeFileSync(files.configFile, JSON.stringify({ ...config, seal: { type: 'shamir' } }));
    return { ...files, process: new NodeProcess(files), data: readConfig(files.configFile).dataDirectory };
  });
  for (const node of nodes) await node.open();
  const leader = await pollForValue(async () => {
    for (const node of nodes) if ((await call(node, 'GET', 'sys/leader')).body['is_self'] === true) return node;
    return undefined;
  });
  const initResponse = (await call(leader, 'PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 })).body;
  rootToken = String(initResponse['root_token']);
  share = Array.isArray(initResponse['keys_base64']) ? String(initResponse['keys_base64'][0]) : '';
  for (const node of nodes) await pollForValue(async () => (await tryUnseal(node)) || undefined);
  await until(async () => (await call(survivor(), 'GET', 'sys/mounts')).status === 200);
  await call(survivor(), 'POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  await call(survivor(), 'POST', 'secret/data/kept', { data: { word: 'plover' } });
  await enableEngines(admin());
  oldCredentials = await issueCredentials(admin());
}, readyTimeoutMs);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.process.kill()));
  await database.stop();
  rmSync(directory, { recursive: true, force: true });
}, readyTimeoutMs);

function nodeAt(index: number): Node {
  return nodes[index] ?? expect.unreachable();
}

const survivor = (): Node => nodeAt(0);
const admin = () => ({ address: survivor().http, caFile: cluster.caFile, token: rootToken });

async function call(
  { http }: DevNodeFiles,
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<AdminResponse> {
  const more = { ...(rootToken === undefined ? {} : { token: rootToken }), ...(body === undefined ? {} : { body }) };
  return await sendAdminRequest({ address: http, caFile: cluster.caFile, method, path, ...more });
}

/** Polls until `probe` returns a value. Ignores errors, because the node may not be listening yet. */
async function pollForValue<T>(probe: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + readyTimeoutMs / 2;
  for (;;) {
    const found = await probe().catch(() => undefined);
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error('timed out waiting for the condition');
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}

const until = async (condition: () => Promise<boolean>): Promise<unknown> =>
  await pollForValue(async () => (await condition()) || undefined);

async function tryUnseal(node: Node): Promise<boolean> {
  const { body } = await call(node, 'GET', 'sys/seal-status');
  if (body['sealed'] === false) return true;
  return (await call(node, 'PUT', 'sys/unseal', { key: share })).body['sealed'] === false;
}

const recover = (options: Partial<RecoverOptions> = {}): Promise<RecoveryResult> =>
  recoverNode({
    target: { configFile: survivor().configFile },
    surviving: [],
    isConfirmed: true,
    nowMs,
    command: 'lockstep cluster recover --config node.json',
    by: 'root@here',
    uid: process.getuid?.(),
    ...options,
  });

async function leaseDatabaseUser(): Promise<void> {
  await call(survivor(), 'POST', 'sys/mounts/database', { type: 'database' });
  await call(survivor(), 'POST', 'database/config/main', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `${database.connectionUrl}?sslmode=disable`,
    allowed_roles: '*',
    ...database.admin,
  });
  const role = {
    db_name: 'main',
    default_ttl: '5s',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`],
  };
  await call(survivor(), 'POST', 'database/roles/app', role);
  expect((await call(survivor(), 'GET', 'database/creds/app')).status).toBe(200);
}

test('an unsealed node that missed a key rotation catches up', { timeout: readyTimeoutMs }, async () => {
  await nodeAt(2).process.kill();
  await until(async () => (await call(survivor(), 'POST', 'sys/rotate')).status === 204);
  await Promise.all([survivor().process.stop(), nodeAt(1).process.kill()]);
  // First start and unseal the node that missed the key rotation, while there is no leader. Then start the other node,
  // which encrypts with the new key.
  for (const node of [nodeAt(2), survivor()]) {
    await node.open();
    await until(() => tryUnseal(node));
  }
  await until(async () => (await call(nodeAt(2), 'GET', 'secret/data/kept')).status === 200);
  expect((await call(nodeAt(2), 'POST', 'secret/data/rotated', { data: { word: 'plugh' } })).status).toBe(200);
});

test('rejects recovery while the node is running', async () => {
  await expect(recover()).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringMatching(/can't be opened/),
  });
});

test('a dry run on the last surviving node returns the plan and changes nothing', {
  timeout: readyTimeoutMs,
}, async () => {
  await leaseDatabaseUser();
  await Promise.all(nodes.map((node) => node.process.kill()));
  rmSync(nodeAt(1).data, { recursive: true });
  renameSync(nodeAt(2).data, `${nodeAt(2).data}.away`);
  const plan = await recover({ isConfirmed: false });
  expect(plan).toMatchObject({ isDone: false, refusals: [], self: { name: 'node-1', node: survivor().id } });
  expect(plan.forced.leftBehind.map(({ name }) => name).toSorted()).toEqual(['node-2', 'node-3']);
  expect(plan.forced.before.memberList?.epoch).toBe(0);
  expect(plan.lastWrittenMs).toBeGreaterThan(0);
  expect(await recover({ isConfirmed: false })).toEqual(plan);
});

test('rejects recovery by the wrong user or with an oversized command line', async () => {
  await expect(recover({ uid: 4_294_967_294 })).rejects.toThrow(/run this as that user, not as 4294967294/);
  const length = (bytes: number): Partial<RecoverOptions> => ({ command: 'x'.repeat(bytes), isConfirmed: false });
  expect(await recover(length(recoveryCommandBytesMax))).toMatchObject({ refusals: [] });
  await expect(recover(length(recoveryCommandBytesMax + 1))).rejects.toMatchObject({ code: 'invalid-input' });
});

test('rejects recovery if a quorum survives', async () => {
  await expect(recover({ surviving: ['node-3'] })).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringMatching(/are a quorum of the voters: start them/),
  });
  expect((await recover({ isConfirmed: false, surviving: ['node-3'] })).refusals).toHaveLength(1);
});

test('rejects recovery of a quarantined or unused data directory', async () => {
  writeQuarantineReason(survivor().data, 'it forgot entry 7');
  await expect(recover()).rejects.toThrow(/is quarantined \(it forgot entry 7\)/);
  rmSync(join(survivor().data, 'QUARANTINED'));
  const nowhere = recover({ target: { directory: join(directory, 'nowhere') } });
  await expect(nowhere).rejects.toMatchObject({ code: 'not-initialized' });
});

test('a recovered node starts alone, unseals, keeps its data and reports the recovery', {
  timeout: readyTimeoutMs,
}, async () => {
  // The node has voted in a promotion whose candidate is lost too.
  writeFileSync(join(survivor().data, 'promotion-vote'), JSON.stringify({ candidate: nodeAt(1).id }));
  const done = await recover();
  expect(done).toMatchObject({ isDone: true, forced: { after: { voters: [survivor().id] } } });
  await expect(recover()).rejects.toThrow('is its cluster’s only voter');
  survivor().process.start();
  await until(() => tryUnseal(survivor()));
  await until(async () => (await call(survivor(), 'GET', 'secret/data/kept')).status === 200);
  expect((await call(survivor(), 'GET', 'secret/data/kept')).body['data']).toMatchObject({ data: { word: 'plover' } });
  expect((await call(survivor(), 'POST', 'secret/data/after', { data: { word: 'xyzzy' } })).status).toBe(200);
  const { data } = (await call(survivor(), 'GET', 'sys/cluster/members')).body;
  expect(data).toMatchObject({
    epoch: 1,
    membership_index: done.forced.lastIndex + 1,
    members: [{ id: String(survivor().id), role: 'voter', is_leader: true }],
    recoveries: [
      {
        epoch: 1,
        epoch_id: expect.stringMatching(/^[0-9a-f]{16}$/),
        node: String(survivor().id),
        time: '2020-01-01T03:00:00.000Z',
        command: 'lockstep cluster recover --config node.json',
        by: 'root@here',
        last_index: done.forced.lastIndex,
        removed_nodes: done.forced.leftBehind.map(({ node }) => String(node)),
      },
    ],
  });
});

test('a recovered cluster changes no external system until an operator resumes it', {
  timeout: readyTimeoutMs,
}, async () => {
  const users = () => database.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-%'`);
  const dryRun = () => call(survivor(), 'POST', 'sys/leases/resume', { dry_run: true });
  await until(async () => (await dryRun()).text.includes('database/creds/app'));
  await call(survivor(), 'POST', 'sys/leases/revoke-prefix/database', { sync: true });
  expect((await call(survivor(), 'GET', 'database/creds/app')).text).toContain('resume');
  expect(await users()).toHaveLength(1);
  const resume = async (): Promise<unknown> => (await call(survivor(), 'POST', 'sys/leases/resume', {})).body['data'];
  expect(await resume()).toMatchObject({ was_waiting: true });
  expect(await resume()).toMatchObject({ was_waiting: false });
  await until(async () => (await users()).length === 0);
});

test('a recovered node without its state refuses to start and leaves its files intact', {
  timeout: readyTimeoutMs,
}, async () => {
  await survivor().process.kill();
  const state = join(survivor().data, 'state');
  renameSync(state, `${state}.away`);
  const ended = new Promise<number | null>((resolve) => survivor().process.onUnexpectedExit(resolve));
  survivor().process.start();
  expect(await Promise.race([ended, until(() => tryUnseal(survivor()))])).toBe(exitCodeCorrupt);
  expect(readFileSync(survivor().logFile, 'utf8')).toContain('is incomplete: its state is gone');
  expect(existsSync(state)).toBe(false);
  renameSync(`${state}.away`, state);
  survivor().process.start();
  await until(() => tryUnseal(survivor()));
  await until(async () => (await call(survivor(), 'GET', 'secret/data/after')).status === 200);
});

test('a node that was left behind is fenced only with proof of the keys, even after a key rotation', {
  timeout: readyTimeoutMs,
}, async () => {
  renameSync(`${nodeAt(2).data}.away`, nodeAt(2).data);
  expect((await call(survivor(), 'POST', 'sys/rotate')).status).toBe(204);
  // Without its stored proof, the sealed survivor is like a stolen disk that was recovered.
  await survivor().process.stop();
  rmSync(join(survivor().data, 'epoch-proof'));
  survivor().process.start();
  nodeAt(2).process.start();
  await until(() => tryUnseal(nodeAt(2)));
  await until(async () => readFileSync(nodeAt(2).logFile, 'utf8').includes('the peer sent no proof'));
  expect((await call(nodeAt(2), 'GET', 'sys/health')).body['membership_status']).toBe('member');
  await until(() => tryUnseal(survivor()));
  await until(async () => (await call(nodeAt(2), 'GET', 'sys/health')).body['membership_status'] === 'excluded');
  expect((await call(nodeAt(2), 'GET', 'sys/health')).status).toBe(530);
  expect((await call(nodeAt(2), 'GET', 'secret/data/kept')).text).toContain('forcibly recovered without this node');
  expect(readFileSync(nodeAt(2).logFile, 'utf8')).toContain('"event":"excluded"');
  await nodeAt(2).process.kill();
  const again = recover({ target: { configFile: nodeAt(2).configFile } });
  await expect(again).rejects.toThrow(/this node is fenced/);
  expect((await call(survivor(), 'GET', 'secret/data/after')).status).toBe(200);
});

test('single-use credentials from before the recovery are rejected, and new ones work', async () => {
  expect(await trySingleUseCredentials(admin(), oldCredentials)).toEqual([]);
  const accepted = await trySingleUseCredentials(admin(), await issueCredentials(admin()));
  expect(accepted).toEqual(['wrappingToken', 'token', 'secretId', 'otp', 'invitation']);
});
