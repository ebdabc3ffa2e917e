import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type RealPostgresql, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readConfig } from '@lockstep/server/node/config';
import { type AdminAnswer, adminCall } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, type DevNodeFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';
import { writeQuarantine } from '@lockstep/server/disk/quarantine-file';
import { exitDamaged } from '@lockstep/server/node/exit-codes';
import { type Credentials, enableEngines, issueCredentials, useCredentials } from './single-use.fixture.ts';
import { commandBytesMax } from '@lockstep/server/node/recovery/limits';
import { type RecoveredNode, recoverNode, type RecoverOptions } from '@lockstep/server/node/recovery/recover-node';

// Tests forced recovery after two of three nodes are permanently lost. The tests share state and run in order.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-recover-'));
/** Generous timeout for cold starts and elections on a busy machine. */
const readyWithinMs = 120_000;
const askEveryMs = 50;
/** The recovering machine's clock is far behind the log's. */
const nowMs = Date.UTC(2020, 0, 1, 3);
let cluster: ClusterFiles;
let nodes: readonly Node[];
let rootToken: string;
let share: string;
let oldCredentials: Credentials;
let database: RealPostgresql;

interface Node extends DevNodeFiles {
  readonly process: NodeProcess;
  readonly data: string;
}

beforeAll(async () => {
  database = await startPostgresql();
  cluster = await openClusterFiles({ directory, nodes: 3, basePort: anyBasePort(), plainHttp: false });
  nodes = cluster.nodes.map((files) => {
    const config: object = JSON.parse(readFileSync(files.configFile, 'utf8'));
    writeFileSync(files.configFile, JSON.stringify({ ...config, seal: { type: 'shamir' } }));
    return { ...files, process: new NodeProcess(files), data: readConfig(files.configFile).dataDirectory };
  });
  for (const node of nodes) node.process.start();
  const leader = await untilFound(async () => {
    for (const node of nodes) if ((await call(node, 'GET', 'sys/leader')).body['is_self'] === true) return node;
    return undefined;
  });
  const made = (await call(leader, 'PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 })).body;
  rootToken = String(made['root_token']);
  share = Array.isArray(made['keys_base64']) ? String(made['keys_base64'][0]) : '';
  for (const node of nodes) await untilFound(async () => (await unsealed(node)) || undefined);
  await until(async () => (await call(survivor(), 'GET', 'sys/mounts')).status === 200);
  await call(survivor(), 'POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  await call(survivor(), 'POST', 'secret/data/kept', { data: { word: 'plover' } });
  await enableEngines(admin());
  oldCredentials = await issueCredentials(admin());
}, readyWithinMs);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.process.kill()));
  await database.stop();
  rmSync(directory, { recursive: true, force: true });
}, readyWithinMs);

function at(index: number): Node {
  return nodes[index] ?? expect.unreachable();
}

const survivor = (): Node => at(0);
const admin = () => ({ address: survivor().http, caFile: cluster.caFile, token: rootToken });

async function call(
  { http }: DevNodeFiles,
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<AdminAnswer> {
  const more = { ...(rootToken === undefined ? {} : { token: rootToken }), ...(body === undefined ? {} : { body }) };
  return await adminCall({ address: http, caFile: cluster.caFile, method, path, ...more });
}

/** Polls until `probe` returns a value. Ignores errors, because the node may not be listening yet. */
async function untilFound<T>(ask: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + readyWithinMs / 2;
  for (;;) {
    const found = await ask().catch(() => undefined);
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error('timed out waiting for the condition');
    await new Promise((resolve) => setTimeout(resolve, askEveryMs));
  }
}

const until = async (isSo: () => Promise<boolean>): Promise<unknown> =>
  await untilFound(async () => (await isSo()) || undefined);

async function unsealed(node: Node): Promise<boolean> {
  const { body } = await call(node, 'GET', 'sys/seal-status');
  if (body['sealed'] === false) return true;
  return (await call(node, 'PUT', 'sys/unseal', { key: share })).body['sealed'] === false;
}

const recover = (options: Partial<RecoverOptions> = {}): Promise<RecoveredNode> =>
  recoverNode({
    at: { configFile: survivor().configFile },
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

test('an unsealed node that missed a key rotation catches up', { timeout: readyWithinMs }, async () => {
  await at(2).process.kill();
  await until(async () => (await call(survivor(), 'POST', 'sys/rotate')).status === 204);
  await Promise.all([survivor().process.stop(), at(1).process.kill()]);
  // The lagging node is unsealed before it has a leader. After a restart, the leader encrypts with the new key.
  for (const node of [at(2), survivor()]) {
    node.process.start();
    await until(() => unsealed(node));
  }
  await until(async () => (await call(at(2), 'GET', 'secret/data/kept')).status === 200);
  expect((await call(at(2), 'POST', 'secret/data/rotated', { data: { word: 'plugh' } })).status).toBe(200);
});

test('rejects recovery while the node is running', async () => {
  await expect(recover()).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringMatching(/can't be opened/),
  });
});

test('a dry run on the last surviving node returns the plan and changes nothing', { timeout: readyWithinMs }, async () => {
  await leaseDatabaseUser();
  await Promise.all(nodes.map((node) => node.process.kill()));
  rmSync(at(1).data, { recursive: true });
  renameSync(at(2).data, `${at(2).data}.away`);
  const told = await recover({ isConfirmed: false });
  expect(told).toMatchObject({ isDone: false, refusals: [], self: { name: 'node-1', node: survivor().id } });
  expect(told.forced.leftBehind.map(({ name }) => name).toSorted()).toEqual(['node-2', 'node-3']);
  expect(told.forced.before.roster?.epoch).toBe(0);
  expect(told.lastWrittenMs).toBeGreaterThan(0);
  expect(await recover({ isConfirmed: false })).toEqual(told);
});

test('rejects recovery by the wrong user or with an oversized command line', async () => {
  await expect(recover({ uid: 4_294_967_294 })).rejects.toThrow(/run this as that user, not as 4294967294/);
  const length = (bytes: number): Partial<RecoverOptions> => ({ command: 'x'.repeat(bytes), isConfirmed: false });
  expect(await recover(length(commandBytesMax))).toMatchObject({ refusals: [] });
  await expect(recover(length(commandBytesMax + 1))).rejects.toMatchObject({ code: 'invalid-input' });
});

test('rejects recovery if a quorum survives', async () => {
  await expect(recover({ surviving: ['node-3'] })).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringMatching(/are a quorum of the voters: start them/),
  });
  expect((await recover({ isConfirmed: false, surviving: ['node-3'] })).refusals).toHaveLength(1);
});

test('rejects recovery of a quarantined or unused data directory', async () => {
  writeQuarantine(survivor().data, 'it forgot entry 7');
  await expect(recover()).rejects.toThrow(/is quarantined \(it forgot entry 7\)/);
  rmSync(join(survivor().data, 'QUARANTINED'));
  const nowhere = recover({ at: { directory: join(directory, 'nowhere') } });
  await expect(nowhere).rejects.toMatchObject({ code: 'not-initialized' });
});

test('a recovered node starts alone, unseals, keeps its data and reports the recovery', {
  timeout: readyWithinMs,
}, async () => {
  const done = await recover();
  expect(done).toMatchObject({ isDone: true, forced: { after: { voters: [survivor().id] } } });
  await expect(recover()).rejects.toThrow('is its cluster’s only voter');
  survivor().process.start();
  await until(() => unsealed(survivor()));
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
        node: String(survivor().id),
        time: '2020-01-01T03:00:00.000Z',
        command: 'lockstep cluster recover --config node.json',
        by: 'root@here',
        last_index: done.forced.lastIndex,
        left_behind: done.forced.leftBehind.map(({ node }) => String(node)),
      },
    ],
  });
});

test('a recovered cluster changes no external system until an operator resumes it', {
  timeout: readyWithinMs,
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
  timeout: readyWithinMs,
}, async () => {
  await survivor().process.kill();
  const state = join(survivor().data, 'state');
  renameSync(state, `${state}.away`);
  const ended = new Promise<number | null>((resolve) => survivor().process.onUnexpectedExit(resolve));
  survivor().process.start();
  expect(await Promise.race([ended, until(() => unsealed(survivor()))])).toBe(exitDamaged);
  expect(readFileSync(survivor().logFile, 'utf8')).toContain('is incomplete: its state is gone');
  expect(existsSync(state)).toBe(false);
  renameSync(`${state}.away`, state);
  survivor().process.start();
  await until(() => unsealed(survivor()));
  await until(async () => (await call(survivor(), 'GET', 'secret/data/after')).status === 200);
});

test('a node that was left behind is fenced only by an unsealed node, even after a key rotation', {
  timeout: readyWithinMs,
}, async () => {
  renameSync(`${at(2).data}.away`, at(2).data);
  expect((await call(survivor(), 'POST', 'sys/rotate')).status).toBe(204);
  expect((await call(survivor(), 'POST', 'sys/seal')).status).toBe(204);
  at(2).process.start();
  await until(() => unsealed(at(2)));
  await until(async () => readFileSync(at(2).logFile, 'utf8').includes('the peer sent no proof'));
  expect((await call(at(2), 'GET', 'sys/health')).body['standing']).toBe('member');
  await until(() => unsealed(survivor()));
  await until(async () => (await call(at(2), 'GET', 'sys/health')).body['standing'] === 'left-behind');
  expect((await call(at(2), 'GET', 'sys/health')).status).toBe(530);
  expect((await call(at(2), 'GET', 'secret/data/kept')).text).toContain('forcibly recovered without this node');
  expect(readFileSync(at(2).logFile, 'utf8')).toContain('"event":"left-behind"');
  await at(2).process.kill();
  const again = recover({ at: { configFile: at(2).configFile } });
  await expect(again).rejects.toThrow(/was removed from its cluster/);
  expect((await call(survivor(), 'GET', 'secret/data/after')).status).toBe(200);
});

test('single-use credentials from before the recovery are rejected, and new ones work', async () => {
  expect(await useCredentials(admin(), oldCredentials)).toEqual([]);
  const accepted = await useCredentials(admin(), await issueCredentials(admin()));
  expect(accepted).toEqual(['wrappingToken', 'token', 'secretId', 'otp', 'invitation']);
});
