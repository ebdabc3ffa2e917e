import { execFile } from 'node:child_process';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { getAt } from '../support/get-at.ts';

// One node in `east` is the primary, and three in `west` are the standby. The tests share state and run in order.
const regions = ['east', 'west', 'west', 'west'];
const cluster = await TestCluster.create({ regions, hasTls: true, hasKv: true });
let database: PostgresqlTestServer;
/** What the old primary issued, before or after the fork. */
const old = {
  token: '',
  secretId: '',
  serial: '',
  lostSerial: '',
  revokedUser: '',
  renewedUser: '',
  lostUser: '',
  owner: '',
  contained: '',
  lostContained: '',
  thief: '',
  thiefSerial: '',
  thiefUser: '',
};

const east = cluster.getNode(0);
const west = cluster.getNode(1);
const latecomer = cluster.getNode(3);

async function post(node: TestNode, path: string, body: { [name: string]: unknown }, field = ''): Promise<string> {
  return String(getAt(await node.client.send('POST', path, body), field));
}

interface CliResult {
  readonly code: unknown;
  readonly out: string;
  readonly err: string;
}

function lockstep(line: string): Promise<CliResult> {
  const environment = {
    LOCKSTEP_ADDR: west.http,
    LOCKSTEP_CACERT: cluster.caFile,
    LOCKSTEP_TOKEN: cluster.rootToken,
  };
  const command = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...line.split(' ')];
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      command,
      { env: { ...process.env, ...environment, HOME: cluster.directory } },
      (error, out, err) => resolve({ code: error?.code ?? 0, out, err }),
    );
  });
}

const promote = (node: TestNode, flags: string): Promise<CliResult> =>
  lockstep(`region promote --config ${node.configFile} ${flags}`);

/** Leases a database user with a token of its own, or with the root token. */
async function leaseUser(
  node: TestNode,
  role: string,
  token = cluster.rootToken,
): Promise<{ id: string; name: string }> {
  const { body, text } = await node.call('GET', `database/creds/${role}`, { token });
  expect(body, text).toHaveProperty('lease_id');
  return { id: String(body['lease_id']), name: String(getAt(body, 'data.username')) };
}

async function hasUser(name: string): Promise<boolean> {
  return (await database.query(`SELECT 1 FROM pg_roles WHERE rolname = '${name}'`)).length > 0;
}

async function countMembers(): Promise<number> {
  return [getAt(await west.client.send('GET', 'sys/cluster/members'), 'data.members')].flat().length;
}

beforeAll(async () => {
  database = await startPostgresql();
  await cluster.start();
  await post(east, 'sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'postgresql-database-plugin', allowed_roles: '*', ...database.admin };
  await post(east, 'database/config/main', {
    ...connection,
    connection_url: `${database.connectionUrl}?sslmode=disable`,
  });
  const role = { db_name: 'main', creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`] };
  await post(east, 'database/roles/long', { ...role, default_ttl: '1h' });
  await post(east, 'database/roles/short', { ...role, default_ttl: '2s' });
  await post(east, 'sys/mounts/pki', { type: 'pki' });
  await post(east, 'pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '48h' });
  await post(east, 'pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await post(east, 'sys/auth/userpass', { type: 'userpass' });
  await post(east, 'sys/auth/approle', { type: 'approle' });
  await post(east, 'auth/approle/role/web', { role_id: 'web', token_policies: 'default' });
  await post(east, 'sys/policy/db', { policy: 'path "database/creds/*" { capabilities = ["read"] }' });
  await post(east, 'sys/policy/pki', { policy: 'path "pki/issue/web" { capabilities = ["update"] }' });
});

afterAll(async () => {
  await cluster.close();
  await database.stop();
});

test('refuses a promotion while the standby hears a leader, or without access to the data directory', async () => {
  const refused = await promote(west, '-yes-primary-is-stopped');
  expect([refused.code, refused.err]).toEqual([2, expect.stringContaining('hears a leader')]);
  expect((await promote(east, '-yes-primary-is-stopped')).out).toContain('already the primary');
  expect((await west.call('POST', 'sys/regions/promote', { body: { key: 'guess' } })).status).toBe(403);
});

test('a node resumes replication if the node for which it voted has given up', async () => {
  await latecomer.process.kill();
  const vote = join(latecomer.dataDirectory, 'promotion-vote');
  writeFileSync(vote, JSON.stringify({ candidate: west.id }));
  await latecomer.open();
  await latecomer.waitUntilReady();
  await expect.poll(() => existsSync(vote)).toBe(false);
  await post(latecomer, 'secret/data/kept', { data: { word: 'plover' } });
});

test('the primary accepts writes that the standby never receives', async () => {
  old.token = await post(east, 'auth/token/create', { policies: ['default'] }, 'auth.client_token');
  old.secretId = await post(east, 'auth/approle/role/web/secret-id', {}, 'data.secret_id');
  old.serial = await post(east, 'pki/issue/web', { common_name: 'a.example' }, 'data.serial_number');
  // Only a block can end a batch token.
  for (const name of ['contained', 'lostContained'] as const)
    old[name] = await post(east, 'auth/token/create', { policies: ['default'], type: 'batch' }, 'auth.client_token');
  await post(east, 'sys/containment/contain', { principal: old.contained });
  old.thief = await post(east, 'auth/token/create', { policies: ['db', 'pki'] }, 'auth.client_token');
  old.thiefUser = (await leaseUser(east, 'long', old.thief)).name;
  const revoked = await leaseUser(east, 'long');
  const owner = await post(east, 'auth/token/create', { policies: ['db'], ttl: '1h' }, 'auth.client_token');
  Object.assign(old, { revokedUser: revoked.name, renewedUser: (await leaseUser(east, 'long', owner)).name });
  // The standby sees the owner's token expire soon, and misses its second renewal.
  await post(east, 'auth/token/renew', { token: owner, increment: '20s' });
  for (const node of cluster.nodes.slice(1)) await node.client.send('GET', 'sys/mounts');
  await Promise.all(cluster.nodes.slice(1).map((node) => node.process.kill()));
  await post(east, 'auth/token/renew', { token: owner, increment: '1h' });
  old.lostSerial = await post(east, 'pki/issue/web', { common_name: 'b.example' }, 'data.serial_number');
  const stolen = await east.call('POST', 'pki/issue/web', { token: old.thief, body: { common_name: 'c.example' } });
  old.thiefSerial = String(getAt(stolen.body, 'data.serial_number'));
  old.lostUser = (await leaseUser(east, 'long')).name;
  await Promise.all([
    east.client.send('DELETE', 'sys/auth/userpass'),
    post(east, 'secret/data/lost', { data: { word: 'plugh-xyzzy' } }),
    post(east, 'auth/token/revoke', { token: old.token }),
    post(east, 'auth/approle/role/web/secret-id/destroy', { secret_id: old.secretId }),
    post(east, 'pki/revoke', { serial_number: old.serial }),
    post(east, 'sys/leases/revoke', { lease_id: revoked.id }),
  ]);
  expect(await post(east, 'sys/containment/contain', { principal: old.lostContained }, 'warnings')).toContain(
    'not replicated',
  );
  await east.process.kill();
  // Create the user again, as if the old primary had not reached the database.
  await database.query(`CREATE ROLE "${revoked.name}" ADMIN ${database.admin.username}`);
  old.owner = owner;
});

test('refuses a promotion by a minority, or without the confirmation', async () => {
  for (const at of [1, 2]) {
    await cluster.getNode(at).open();
    await expect.poll(() => cluster.getNode(at).client.send('GET', 'sys/seal-status')).toMatchObject({ sealed: false });
    const expected = at === 1 ? 'a majority of region "west" must be running' : 'needs --yes-primary-is-stopped';
    await expect.poll(async () => (await promote(west, '-format=table')).err).toContain(expected);
  }
  expect((await lockstep('region status')).err).toContain('if the primary region is lost, see lockstep region promote');
  const { code, out } = await promote(west, '-dry-run');
  expect([code, out]).toEqual([0, expect.stringMatching(/log ends at entry \d+\. Its last applied entry is from 20/)]);
});

test('promotions on two machines recover one node, and the others join again by themselves', async () => {
  const results = await Promise.all([1, 2].map((at) => promote(cluster.getNode(at), '-yes-primary-is-stopped')));
  expect(results.map(({ code, err }) => code === 0 || err)).toEqual([true, true]);
  expect((await promote(west, '-yes-primary-is-stopped')).out).toContain('already the primary');
  latecomer.process.start();
  // The command starts before the node listens, as it can while a promotion restarts the node.
  expect(await promote(latecomer, '-dry-run')).not.toMatchObject({ err: expect.stringContaining('cannot connect') });
  await expect.poll(() => countMembers()).toBe(3);
  await latecomer.waitUntilReady();
  expect(getAt(await latecomer.client.send('GET', 'sys/cluster/members'), 'data.recoveries')).toMatchObject([
    { epoch: 1, promoted_region: 'west', command: 'lockstep region promote' },
  ]);
  expect(readdirSync(join(latecomer.dataDirectory, 'set-aside'))).toEqual([String(latecomer.id)]);
  expect((await west.call('GET', 'secret/data/lost')).status).toBe(404);
});

test('a lost event position is refused, and an index of the old epoch blocks no read', async () => {
  const { err } = await lockstep('events subscribe kv* -after 999999-1');
  expect(err).toMatch(/was lost in a forced recovery.*resume after \d+-0\b/);
  const read = async (epoch: number): Promise<number> => {
    const index = Buffer.from(`v1:${cluster.clusterId}:999999:${epoch}:`).toString('base64');
    return (await west.call('GET', 'sys/mounts', { headers: { 'X-Vault-Index': index } })).status;
  };
  expect([await read(0), await read(1)]).toEqual([200, 412]);
});

test('new credentials are issued, renewed, revoked and expired at once, but older ones and rotations wait', async () => {
  await expect
    .poll(() => west.call('POST', 'auth/token/lookup', { body: { token: old.owner } }))
    .toMatchObject({ status: 403 });
  const { id, name } = await leaseUser(west, 'long');
  await post(west, 'sys/leases/renew', { lease_id: id });
  await post(west, 'sys/leases/revoke', { lease_id: id, sync: true });
  expect(await hasUser(name)).toBe(false);
  const token = await post(west, 'auth/token/create', { policies: ['db'], ttl: '8s' }, 'auth.client_token');
  for (const user of [await leaseUser(west, 'long', token), await leaseUser(west, 'short')])
    await expect.poll(() => hasUser(user.name)).toBe(false);
  expect([await hasUser(old.renewedUser), await hasUser(old.lostUser)]).toEqual([true, true]);
  expect((await west.call('POST', 'database/rotate-root/main')).text).toContain('lease resume');
  expect((await west.call('GET', 'sys/metrics')).text).toContain('lockstep_leases_paused 1');
});

test('a containment revokes an older lease without the resume, and its status says which leases need it', async () => {
  // PostgreSQL does not drop a user that owns a table.
  await database.query(`CREATE TABLE loot (); ALTER TABLE loot OWNER TO "${old.thiefUser}"`);
  const principal = await post(west, 'sys/containment/contain', { principal: old.thief }, 'data.containment.id');
  const read = (field: string): Promise<string> => post(west, 'sys/containment/status', { principal }, `data.${field}`);
  await expect.poll(() => read('waiting')).toMatch(/lease revoke --sync.*plugins.*lease resume/);
  await database.query('DROP TABLE IF EXISTS loot');
  await expect.poll(() => read('containment.state')).toBe('contained');
  expect(await hasUser(old.thiefUser)).toBe(false);
});

test('a restarted old primary is fenced, and keeps its data', async () => {
  await east.open();
  await expect.poll(async () => (await east.call('GET', 'sys/health')).status).toBe(530);
  expect((await east.call('GET', 'sys/mounts')).text).toContain('lockstep region failback');
  const running = await lockstep(`region failback --config ${east.configFile}`);
  expect([running.code, running.err]).toEqual([1, expect.stringContaining('if the node is running, stop it')]);
  await east.process.stop();
  expect(existsSync(join(east.dataDirectory, 'set-aside'))).toBe(false);
});

test('failback lists the lost writes without values, and repeats the revocations once', async () => {
  const failBack = (flags: string): Promise<CliResult> =>
    lockstep(`region failback --config ${east.configFile} ${flags}`);
  const logIn = (): ReturnType<TestNode['call']> =>
    west.call('POST', 'auth/approle/login', { body: { role_id: 'web', secret_id: old.secretId } });
  const { out, err } = await failBack('-dry-run');
  expect(out, err).toMatch(/secret\/ +secretWritten "lost"/);
  expect(out).toMatch(/mountClosed "(auth\/)?userpass\/"[^]*NOT repeated/);
  expect(out).toContain('to repeat: 8.');
  expect(out).not.toMatch(/plugh|WARNING/);
  expect((await logIn()).status).toBe(200);
  const lookUp = async (token: string): Promise<number> =>
    (await west.call('GET', 'auth/token/lookup-self', { token })).status;
  expect([await lookUp(old.contained), await lookUp(old.lostContained)]).toEqual([403, 200]);
  for (const count of [8, 0])
    expect(JSON.parse((await failBack('-format=json')).out)).toMatchObject({ repeated_facts: count, rejoins: true });
  expect((await logIn()).status).toBe(400);
  expect(await lookUp(old.lostContained)).toBe(403);
  expect((await west.call('POST', 'auth/token/lookup', { body: { token: old.token } })).status).toBe(403);
  for (const serial of [old.serial, old.thiefSerial])
    expect(getAt(await west.client.send('GET', `pki/cert/${serial}`), 'data.revocation_time')).toBeGreaterThan(0);
  await post(west, 'pki/revoke', { serial_number: old.lostSerial });
  await expect.poll(() => hasUser(old.revokedUser)).toBe(false);
});

test('the old machine joins as a standby, and older leases expire after the resume', async () => {
  await east.open();
  await east.waitUntilReady();
  expect(await east.client.send('GET', 'sys/health?standbyok=true')).toMatchObject({
    replication_dr_mode: 'secondary',
  });
  expect(east.logged).toContain('data-set-aside');
  await post(east, 'sys/leases/resume', {});
  await expect.poll(() => hasUser(old.renewedUser)).toBe(false);
});
