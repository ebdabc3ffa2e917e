import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { writeQuarantineReason } from '@lockstep/server/disk/quarantine-file';
import {
  type SingleUseCredentials,
  enableEngines,
  issueCredentials,
  trySingleUseCredentials,
} from './single-use.fixture.ts';
import {
  type RecoveryResult,
  recoverNode,
  type RecoverOptions,
  recoveryCommandBytesMax,
} from '@lockstep/server/node/recovery/recover-node';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

// Tests forced recovery after two of three nodes are permanently lost. The tests share state and run in order.
/** Wall-clock time during recovery, deliberately far earlier than the timestamps in the Raft log. */
const nowMs = Date.UTC(2020, 0, 1, 3);
let cluster: TestCluster;
let share: string;
let oldCredentials: SingleUseCredentials;
let database: PostgresqlTestServer;

beforeAll(async () => {
  database = await startPostgresql();
  const init = { secret_shares: 1, secret_threshold: 1 };
  cluster = await TestCluster.create({ nodes: 3, hasTls: true, settings: { seal: { type: 'shamir' } }, init });
  await cluster.open();
  await cluster.initialize();
  share = String(Object(cluster.initResponse['keys_base64'])[0]);
  for (const node of cluster.nodes) await unseal(node);
  await waitUntil(async () => (await survivor().call('GET', 'sys/mounts')).status === 200);
  await survivor().call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await survivor().call('POST', 'secret/data/kept', { body: { data: { word: 'plover' } } });
  await enableEngines(admin());
  oldCredentials = await issueCredentials(admin());
});

afterAll(async () => {
  await cluster.close();
  await database.stop();
});

const nodeAt = (index: number): TestNode => cluster.getNode(index);
const survivor = (): TestNode => cluster.first;
const admin = () => survivor().client;

async function unseal(node: TestNode): Promise<void> {
  await node.until('it is unsealed', async () => {
    if ((await node.call('GET', 'sys/seal-status')).body['sealed'] === false) return true;
    return (await node.call('PUT', 'sys/unseal', { body: { key: share } })).body['sealed'] === false;
  });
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
  await survivor().call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  await survivor().call('POST', 'database/config/main', {
    body: {
      plugin_name: 'postgresql-database-plugin',
      connection_url: `${database.connectionUrl}?sslmode=disable`,
      allowed_roles: '*',
      ...database.admin,
    },
  });
  const role = {
    db_name: 'main',
    default_ttl: '5s',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`],
  };
  await survivor().call('POST', 'database/roles/app', { body: role });
  expect((await survivor().call('GET', 'database/creds/app')).status).toBe(200);
}

test('an unsealed node that missed a key rotation catches up', async () => {
  await nodeAt(2).process.kill();
  await waitUntil(async () => (await survivor().call('POST', 'sys/rotate')).status === 204);
  await Promise.all([survivor().process.stop(), nodeAt(1).process.kill()]);
  // First start and unseal the node that missed the key rotation, while there is no leader. Then start the other node,
  // which encrypts with the new key.
  for (const node of [nodeAt(2), survivor()]) {
    await node.open();
    await unseal(node);
  }
  await waitUntil(async () => (await nodeAt(2).call('GET', 'secret/data/kept')).status === 200);
  expect((await nodeAt(2).call('POST', 'secret/data/rotated', { body: { data: { word: 'plugh' } } })).status).toBe(200);
});

test('rejects recovery while the node is running', async () => {
  await expect(recover()).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringMatching(/can't be opened/),
  });
});

test('a dry run on the last surviving node returns the plan and changes nothing', async () => {
  await leaseDatabaseUser();
  await Promise.all(cluster.nodes.map((node) => node.process.kill()));
  rmSync(nodeAt(1).dataDirectory, { recursive: true });
  renameSync(nodeAt(2).dataDirectory, `${nodeAt(2).dataDirectory}.away`);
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
  writeQuarantineReason(survivor().dataDirectory, 'it forgot entry 7');
  await expect(recover()).rejects.toThrow(/is quarantined \(it forgot entry 7\)/);
  rmSync(join(survivor().dataDirectory, 'QUARANTINED'));
  const nowhere = recover({ target: { directory: join(cluster.directory, 'nowhere') } });
  await expect(nowhere).rejects.toMatchObject({ code: 'not-initialized' });
});

test('a recovered node starts alone, unseals, keeps its data and reports the recovery', async () => {
  // The node has voted in a promotion whose candidate is lost too.
  writeFileSync(join(survivor().dataDirectory, 'promotion-vote'), JSON.stringify({ candidate: nodeAt(1).id }));
  const done = await recover();
  expect(done).toMatchObject({ isDone: true, forced: { after: { voters: [survivor().id] } } });
  await expect(recover()).rejects.toThrow('is its cluster’s only voter');
  await survivor().open();
  await unseal(survivor());
  await waitUntil(async () => (await survivor().call('GET', 'secret/data/kept')).status === 200);
  expect((await survivor().call('GET', 'secret/data/kept')).body['data']).toMatchObject({ data: { word: 'plover' } });
  expect((await survivor().call('POST', 'secret/data/after', { body: { data: { word: 'xyzzy' } } })).status).toBe(200);
  const { data } = (await survivor().call('GET', 'sys/cluster/members')).body;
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

test('a recovered cluster changes no external system until an operator resumes it', async () => {
  const users = () => database.query(`SELECT 1 FROM pg_roles WHERE rolname LIKE 'v-%'`);
  const dryRun = () => survivor().call('POST', 'sys/leases/resume', { body: { dry_run: true } });
  await waitUntil(async () => (await dryRun()).text.includes('database/creds/app'));
  await survivor().call('POST', 'sys/leases/revoke-prefix/database', { body: { sync: true } });
  expect((await survivor().call('GET', 'database/creds/app')).text).toContain('resume');
  expect(await users()).toHaveLength(1);
  const resume = async (): Promise<unknown> =>
    (await survivor().call('POST', 'sys/leases/resume', { body: {} })).body['data'];
  expect(await resume()).toMatchObject({ was_waiting: true });
  expect(await resume()).toMatchObject({ was_waiting: false });
  await waitUntil(async () => (await users()).length === 0);
});

test('a recovered node without its state rebuilds it from its log', async () => {
  await survivor().process.kill();
  rmSync(join(survivor().dataDirectory, 'state'), { recursive: true });
  await survivor().open();
  await unseal(survivor());
  await waitUntil(async () => (await survivor().call('GET', 'secret/data/after')).status === 200);
});

test('a node that was left behind is fenced only with proof of the keys, even after a key rotation', async () => {
  renameSync(`${nodeAt(2).dataDirectory}.away`, nodeAt(2).dataDirectory);
  expect((await survivor().call('POST', 'sys/rotate')).status).toBe(204);
  // Without its stored proof, the sealed survivor is like a stolen disk that was recovered.
  await survivor().process.stop();
  rmSync(join(survivor().dataDirectory, 'epoch-proof'));
  await survivor().open();
  await nodeAt(2).open();
  await unseal(nodeAt(2));
  await waitUntil(async () => nodeAt(2).logged.includes('the peer sent no proof'));
  expect((await nodeAt(2).call('GET', 'sys/health')).body['membership_status']).toBe('member');
  await unseal(survivor());
  await waitUntil(async () => (await nodeAt(2).call('GET', 'sys/health')).body['membership_status'] === 'excluded');
  expect((await nodeAt(2).call('GET', 'sys/health')).status).toBe(530);
  expect((await nodeAt(2).call('GET', 'secret/data/kept')).text).toContain('forcibly recovered without this node');
  expect(nodeAt(2).logged).toContain('"event":"excluded"');
  await nodeAt(2).process.kill();
  const again = recover({ target: { configFile: nodeAt(2).configFile } });
  await expect(again).rejects.toThrow(/this node is fenced/);
  expect((await survivor().call('GET', 'secret/data/after')).status).toBe(200);
});

test('single-use credentials from before the recovery are rejected, and new ones work', async () => {
  expect(await trySingleUseCredentials(admin(), oldCredentials)).toEqual([]);
  const accepted = await trySingleUseCredentials(admin(), await issueCredentials(admin()));
  expect(accepted).toEqual(['wrappingToken', 'token', 'secretId', 'otp', 'invitation']);
});
