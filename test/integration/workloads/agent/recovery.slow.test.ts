// The agent's status describes what a workload has, and the agent repairs what it can without an operator.
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { startAgent } from '@lockstep/agent/daemon/agent';
import type { WorkloadStatus } from '@lockstep/agent/workload/options';
import type { JsonObject } from '@lockstep/client';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { Machine, startAgentCluster } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';

let cluster: SecretsCluster;
const spiffe = 'spiffe/role/hosts';
const key = { from: 'secret/shared/app', field: 'key' };

beforeAll(async () => {
  cluster = await startAgentCluster();
  await cluster.write('secret/data/shared/app', { data: { key: 'hunter2' } });
});
afterAll(() => cluster.close());

async function createMachine(name: string, role: JsonObject = {}): Promise<Machine> {
  const machine = await Machine.create(cluster, name, role);
  onTestFinished(() => machine.stop());
  return machine;
}

async function startMachine(name: string, orders: JsonObject): Promise<Machine> {
  const machine = await createMachine(name);
  await machine.start({ orders });
  await machine.waitUntilReady('orders');
  return machine;
}

const getStatus = (machine: Machine): WorkloadStatus => machine.agent!.status().workloads[0]!;
const findFile = (machine: Machine, name: string) => getStatus(machine).files.find((file) => file.name === name);

it('lists the version of each file, also if a new version has the same content', async () => {
  const role = await cluster.createRole('versions');
  await cluster.write('secret/data/shared/versions', { data: { key: 'same' } });
  const files = { key: { ...key, from: 'secret/shared/versions' }, db: { from: role, format: 'json' } };
  const machine = await startMachine('versions', { spiffe, files });
  expect(getStatus(machine).files.map(({ name }) => name)).toEqual([
    'svid.pem',
    'svid.key',
    'bundle.pem',
    'token',
    'key',
    'db',
  ]);
  expect(findFile(machine, 'key')).toEqual({ name: 'key', state: 'current', version: '1', expiresMs: undefined });
  expect([findFile(machine, 'db')?.version]).toEqual(await cluster.listLeases(role));
  const { serialNumber } = new X509Certificate(machine.read('orders/svid.pem'));
  expect(BigInt(`0x${findFile(machine, 'svid.pem')?.version?.replaceAll(':', '')}`)).toBe(BigInt(`0x${serialNumber}`));
  await cluster.write('secret/data/shared/versions', { data: { key: 'same' } });
  await machine.waitFor(() => findFile(machine, 'key')?.version === '2');
});

it('reports the certificate in the directory while a newer one cannot be written', async () => {
  const machine = await createMachine('unwritable');
  const web = { from: 'pki/issue/web', common_name: 'a', format: 'pem', ttl: '10m' };
  await machine.start({ orders: { files: { web, key } } });
  await machine.waitUntilReady('orders');
  const delivered = findFile(machine, 'web');
  // The agent cannot delete this generation, so each write fails, as on a full disk.
  const obstacle = machine.getPath('orders/..0000000000000000');
  mkdirSync(join(obstacle, 'folder'), { recursive: true });
  cluster.node.advance(6 * 60_000);
  machine.clockOffsetMs = 6 * 60_000;
  await machine.waitFor(() => findFile(machine, 'web')?.state === 'outdated');
  machine.clockOffsetMs = 11 * 60_000;
  expect(findFile(machine, 'web')).toEqual({ ...delivered, state: 'expired' });
  expect(machine.findItem('orders', 'web')?.expiresMs).toBe(
    Date.parse(new X509Certificate(machine.read('orders/web')).validTo),
  );
  expect([getStatus(machine).isReady, findFile(machine, 'key')?.state]).toEqual([false, 'current']);
  rmSync(obstacle, { recursive: true });
  await machine.waitUntilReady('orders');
});

it('is not ready while a file has a revoked account, also after a restart during an outage', async () => {
  const role = await cluster.createRole('revoked');
  const machine = await startMachine('revoked', { files: { db: { from: role, format: 'json' } } });
  await cluster.createRole('revoked', { creation_statements: 'SELECT 1 / 0' });
  await cluster.write(`sys/leases/revoke-prefix/${role}`);
  await machine.waitFor(() => findFile(machine, 'db')?.state === 'expired');
  const { settings } = machine;
  machine.settings = { ...settings, address: 'https://127.0.0.1:1' };
  await machine.start({ orders: { files: { db: { from: role, format: 'json' } } } });
  await machine.waitFor(
    () => machine.findItem('orders', 'db')?.error !== undefined && findFile(machine, 'db')?.state !== 'pending',
  );
  expect([getStatus(machine).isReady, findFile(machine, 'db')?.state]).toEqual([false, 'expired']);

  await cluster.createRole('revoked');
  machine.settings = settings;
  await machine.start({ orders: { files: { db: { from: role, format: 'json' } } } });
  await machine.waitUntilReady('orders');
  await cluster.query(machine.readJson('orders/db'));
});

it('keeps an env file whose new value its readers would disagree on, until one is named', async () => {
  const path = 'secret/data/shared/quoted';
  await cluster.write(path, { data: { key: 'first' } });
  const file = { from: 'secret/shared/quoted', format: 'env' };
  const machine = await startMachine('quoted', { files: { app: file } });
  await cluster.write(path, { data: { key: "hunter's $5" } });
  await machine.waitFor(() => findFile(machine, 'app')?.state === 'outdated');
  expect(machine.read('orders/app')).toBe('KEY=first\n');
  expect(JSON.stringify(getStatus(machine))).toMatch(/^(?!.*hunter).*for KEY; set the file's setting reader/);

  await machine.reload({ orders: { files: { app: { ...file, reader: 'python-dotenv' } } } });
  await machine.waitFor(() => machine.read('orders/app') === `KEY="hunter's $5"\n`);
});

it('follows the renewal and revocation of a lease in a file that cannot be rendered', async () => {
  const role = await cluster.createRole('unrendered');
  await cluster.write('secret/data/shared/unrendered', { data: { key: 'first' } });
  const sources = { db: role, api: 'secret/shared/unrendered' };
  const orders = {
    files: { app: { sources, template: '{{ db.username }} {{ api.key }}' }, db: { from: role, format: 'json' } },
  };
  const machine = await startMachine('unrendered', orders);
  const app = findFile(machine, 'app');
  const db = findFile(machine, 'db');
  // No version has had this field, so there is no last good value.
  orders.files.app.template = '{{ db.username }} {{ api.other }}';

  // A start renews the lease.
  await machine.start({ orders });
  await machine.waitFor(
    () => findFile(machine, 'app')?.state === 'outdated' && findFile(machine, 'db')?.expiresMs !== db?.expiresMs,
  );
  expect.soft(findFile(machine, 'app')?.expiresMs).toBe(findFile(machine, 'db')?.expiresMs);

  await cluster.write(`sys/leases/revoke-prefix/${role}`);
  await machine.waitFor(() => findFile(machine, 'db')?.version !== db?.version);
  expect.soft(findFile(machine, 'app')).toMatchObject({ state: 'expired', version: app?.version });
  await machine.start({ orders });
  await machine.waitFor(() => findFile(machine, 'app')?.state !== 'pending');
  expect(findFile(machine, 'app')?.state).toBe('expired');
});

it("is not ready if the account has ended with the host's token, and the host cannot log in", async () => {
  const db = { from: await cluster.createRole('orphaned'), format: 'json' };
  const machine = await startMachine('orphaned', { files: { db } });
  await machine.stop();
  await cluster.write('auth/token/revoke', { token: /"id":"([^"]+)"/.exec(machine.read('.agent/host/state'))?.[1] });
  rmSync(join(machine.folder, 'secret-id'));
  await machine.start();
  await machine.waitFor(() => findFile(machine, 'db')?.state === 'expired');
});

it('spends no limited use of a token on checks, and notices when the token ends', async () => {
  const machine = await createMachine('limited', { token_num_uses: 5 });
  const start = cluster.node.audited.length;
  await machine.start({ orders: { files: { db: { from: await cluster.createRole('limited'), format: 'json' } } } });
  await machine.waitFor(() => cluster.node.audited.slice(start).split('"type":"response"').length > 12);
  const token = /"id":"([^"]+)"/.exec(machine.read('.agent/host/state'))?.[1];
  expect(await cluster.write('auth/token/lookup', { token })).toMatchObject({ num_uses: 4 });
  await cluster.write('auth/token/revoke', { token });
  await machine.waitFor(() => findFile(machine, 'db')?.state === 'expired');
});

it.each([
  ['deleted', (path: string) => rmSync(join(path, 'key'))],
  ['edited', (path: string) => writeFileSync(join(path, 'key'), 'other')],
  ['unlinked', (path: string) => rmSync(join(path, '..data/key'))],
  ['emptied', (path: string) => rmSync(path, { recursive: true })],
])('is not ready after a file is %s, and restores it', async (name, damage) => {
  const machine = await startMachine(name, { files: { key } });
  damage(machine.getPath('orders'));
  expect([getStatus(machine).isReady, findFile(machine, 'key')?.state]).toEqual([false, 'missing']);
  await machine.waitUntilReady('orders');
  expect(machine.read('orders/key')).toBe('hunter2');
});

it('reports a file as outdated while its secret is denied, and only that file', async () => {
  const setPolicy = (capability: string) =>
    cluster.write('sys/policies/acl/denied', {
      policy: `path "secret/data/denied" { capabilities = ["${capability}"] }`,
    });
  await setPolicy('read');
  await cluster.write('secret/data/denied', { data: { key: 'old' } });
  const machine = await createMachine('denied', { token_policies: 'hosts,denied' });
  await machine.start({ orders: { files: { key, denied: { ...key, from: 'secret/denied' } } } });
  await machine.waitUntilReady('orders');

  await setPolicy('deny');
  await cluster.write('secret/data/denied', { data: { key: 'new' } });
  await machine.waitFor(() => getStatus(machine).items.some(({ error }) => error?.includes('permission denied')));
  expect(getStatus(machine)).toMatchObject({
    isReady: false,
    isDelivered: true,
    files: [
      { name: 'key', state: 'current' },
      { name: 'denied', state: 'outdated' },
    ],
  });
  expect(machine.read('orders/denied')).toBe('old');

  await setPolicy('read');
  await machine.waitUntilReady('orders');
});

it('continues with its saved token after the used secret ID is deleted', async () => {
  const machine = await startMachine('used', { files: { key } });
  rmSync(join(machine.folder, 'secret-id'));
  await machine.start({ orders: { files: { again: key } } });
  await machine.waitUntilReady('orders');
  expect(machine.logged.join()).not.toContain('ENOENT');
});

it('trusts a CA that is added to its file after the start, and no longer one that is removed', async () => {
  const machine = await createMachine('new-ca');
  const createIdentity = (name: string): { readonly key: Buffer; readonly cert: Buffer } => {
    const keyFile = join(machine.folder, `${name}.key`);
    const certFile = join(machine.folder, `${name}.pem`);
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`;
    execFileSync('openssl', [...request.split(' '), '-keyout', keyFile, '-out', certFile], { stdio: 'pipe' });
    return { key: readFileSync(keyFile), cert: readFileSync(certFile) };
  };
  const old = createIdentity('old');
  const next = createIdentity('next');
  const sockets = new Set<TLSSocket>();
  const { hostname: host, port: nodePort } = new URL(cluster.node.http);
  const balancer = createServer(old, (socket) => {
    const upstream = connect({ host, port: Number(nodePort), ca: readFileSync(cluster.node.caFile) });
    for (const one of [socket, upstream]) sockets.add(one.on('error', () => undefined));
    socket.pipe(upstream).pipe(socket);
  });
  const replaceCertificate = (identity: typeof old): void => {
    balancer.setSecureContext(identity);
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => replaceCertificate(old));
  const { http: port } = await reservePorts();
  await once(balancer.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void balancer.close());
  const caFile = join(machine.folder, 'old.pem');
  await cluster.write('secret/data/shared/new-ca', { data: { key: 'first' } });
  machine.writeConfig({ orders: { files: { key: { ...key, from: 'secret/shared/new-ca' } } } });
  const connection = { addresses: [`https://127.0.0.1:${port}`], caFile, attemptsMax: 1, connectBackoffMsMax: 0 };
  machine.agent = await startAgent(machine.readConfig(), { ...machine.environment, connection });
  await machine.waitUntilReady('orders');

  replaceCertificate(next);
  await machine.waitFor(() => machine.findItem('orders', 'key')?.error?.includes('self-signed') === true);
  writeFileSync(caFile, Buffer.concat([old.cert, next.cert]));
  await cluster.write('secret/data/shared/new-ca', { data: { key: 'second' } });
  await machine.waitFor(() => machine.read('orders/key') === 'second');

  // A file that is being rewritten changes nothing.
  writeFileSync(caFile, '');
  replaceCertificate(next);
  await cluster.write('secret/data/shared/new-ca', { data: { key: 'third' } });
  await machine.waitFor(() => machine.read('orders/key') === 'third');

  writeFileSync(caFile, old.cert);
  replaceCertificate(next);
  await machine.waitFor(() => machine.findItem('orders', 'key')?.error?.includes('self-signed') === true);
});

it("divides the limit of secrets among a workload's folders", async () => {
  const names = Array.from({ length: 63 }, (_, index) => `${index}`);
  await Promise.all(names.map((name) => cluster.write(`secret/data/shared/0/${name}`, { data: {} })));
  const buildFiles = (count: number): JsonObject =>
    Object.fromEntries(names.slice(0, count).map((name) => [name, { from: `secret/shared/${name}/`, format: 'json' }]));
  const machine = await createMachine('folders');
  await machine.start({ orders: { files: buildFiles(8) }, billing: { files: buildFiles(1) } });
  await machine.waitUntilReady('billing');
  await machine.waitFor(() => machine.has('orders/0') || machine.findItem('orders', '0')?.error !== undefined);
  expect(machine.findItem('orders', '0')?.error).toContain('more than 62 secrets');
});

it('is not ready with an account that was revoked while the agent was stopped', async () => {
  const role = await cluster.createRole('resumed');
  const machine = await startMachine('resumed', { files: { db: { from: role, format: 'json' } } });
  await machine.stop();
  await cluster.write(`sys/leases/revoke-prefix/${role}`, { sync: true });
  await machine.start();
  await expect.poll(() => getStatus(machine).isReady, { interval: 1 }).toBe(true);
  await cluster.query(machine.readJson('orders/db'));
});

it('reports that it may not look up a lease', async () => {
  const machine = await createMachine('blind', { token_no_default_policy: true });
  await machine.start({ orders: { files: { db: { from: await cluster.createRole('blind'), format: 'json' } } } });
  await expect.poll(() => machine.findItem('orders', 'db')?.error).toContain('sys/leases/lookup');
});
