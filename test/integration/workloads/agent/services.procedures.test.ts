import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { HostMachine } from '../hosts/enrolled-host.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import {
  configureAgent,
  declareService,
  getDefinitionError,
  isReady,
  runAgentCommand,
  startHost,
  startServiceCluster,
  waitForService,
} from './services.fixture.ts';

let cluster: SecretsCluster;
let node: TestNode;
beforeAll(async () => {
  cluster = await startServiceCluster();
  ({ node } = cluster);
});
afterAll(() => cluster.close());

const tls = { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' };
const identity = ['svid', 'token'];
const readVariables = (machine: HostMachine, file: string) =>
  Object.fromEntries(parseEnvFile(machine.read(`run/${file}`)).variables);
const listFiles = ({ folder }: HostMachine, service: string): readonly string[] =>
  readdirSync(join(folder, 'run', service)).filter((name) => !name.startsWith('..'));
const lookUpToken = (token: string) => node.call('GET', 'auth/token/lookup-self', { token });

it('delivers a generated secret to a host of a new cluster, from one cluster file', async () => {
  const fresh = await startTestNode();
  onTestFinished(() => fresh.close());
  const input = `
    mounts: { secret: { type: kv-v2 }, spiffe: { type: spiffe } }
    auth: { approle: { type: approle }, spiffe: { type: spiffe } }
    objects:
      spiffe/config: { trust_domain: example.org }
      auth/spiffe/config: { trust_domain: example.org, profile: local, mount: spiffe, audience: lockstep }
    policies:
      shop: |
        path "secret/data/shop/*"  { capabilities = ["create", "read", "update"] }
        path "sys/services/shop-*" { capabilities = ["create", "read", "update", "delete"] }
    identity: { groups/shop: { policies: [shop] } }
    secrets: { secret/shop/orders: { key: { generate: 32 } } }
    services: { shop-orders: { owner: shop, runs_on: { hosts: web }, env: { API: secret/shop/orders } } }`;
  const file = join(createTemporaryFolder('lockstep-cluster-file-').path, 'cluster.yaml');
  writeFileSync(file, input);
  const env = { ...docCommandEnv, LOCKSTEP_ADDR: fresh.http, LOCKSTEP_TOKEN: fresh.rootToken };
  await promisify(execFile)(process.execPath, [join(repositoryRoot, 'scripts/bundle/cli.cjs'), 'apply', '-f', file], {
    env,
  });
  await using machine = await startHost(fresh, 'web-1', { services: ['shop-orders'] });
  await waitForService(machine, 'shop-orders', isReady);
  const { API_KEY: key } = readVariables(machine, 'shop-orders/api.env');
  expect((await fresh.data('GET', 'secret/data/shop/orders'))['data']).toEqual({ key });
});

it("delivers a service's variables, files, identity and peers with the service's own token", async () => {
  const DB = await cluster.createRole('orders');
  await declareService(node, 'billing');
  const env = { API: 'secret/shop/api', DB, PGUSER: `${DB}#username` };
  await declareService(node, 'orders', { env, files: { 'tls.pem': tls }, peers: ['billing'] });
  await using machine = await HostMachine.enroll(node, 'first', ['orders']);
  await machine.startAgent();
  const status = await runAgentCommand(machine, 'status -wait=60s orders');
  expect(status).toMatchObject({
    code: 0,
    out: expect.stringContaining('orders: version 1 of the definition is in use'),
  });
  expect(status.out).toContain(`only the agent's user can read the files, because this machine has no user "orders"`);
  expect(statSync(join(machine.folder, 'run/orders')).mode & 0o777).toBe(0o700);

  expect(listFiles(machine, 'orders').join(' ')).toBe(
    'api.env bundle.pem db.env env peers socket svid.key svid.pem tls.pem token',
  );
  expect(machine.read('run/orders/api.env')).toBe("API_KEY=hunter2\nAPI_URL='a b'\n");
  const { DB_USERNAME: username, DB_PASSWORD: password } = readVariables(machine, 'orders/db.env');
  await cluster.query({ username, password });
  const all = { API_KEY: 'hunter2', API_URL: 'a b', DB_USERNAME: username, DB_PASSWORD: password, PGUSER: username };
  expect(readVariables(machine, 'orders/env')).toEqual(all);
  expect(machine.read('run/orders/peers')).toBe('spiffe://example.org/service/billing\n');
  expect(new X509Certificate(machine.read('run/orders/svid.pem')).subjectAltName).toBe(
    'URI:spiffe://example.org/service/orders',
  );
  expect(new X509Certificate(machine.read('run/orders/tls.pem')).subject).toBe('CN=orders.example.com');
  const token = machine.read('run/orders/token');
  expect((await lookUpToken(token)).body).toMatchObject({ data: { policies: ['default', 'service/orders'] } });
  expect(machine.agent?.listServiceReports()).toEqual([
    {
      name: 'orders',
      version: 1,
      ready: true,
      error: '',
      retained: [expect.stringMatching(/^1:\d+:secret\/shop\/api$/)],
    },
  ]);

  expect(await runAgentCommand(machine, 'revoke')).toMatchObject({ code: 0 });
  expect(existsSync(join(machine.folder, 'run/orders'))).toBe(false);
  expect((await lookUpToken(token)).status).toBe(403);
  await expect.poll(() => cluster.listLeases(DB)).toEqual([]);
});

it('gives a service a token and an SVID only while its definition or its host asks for them', async () => {
  const env = { API: 'secret/shop/api' };
  for (const name of ['plain', 'local']) await declareService(node, name, { env });
  await using machine = await startHost(node, 'asking', {
    refresh_interval: '1s',
    services: { plain: { revocation_delay: '0s' }, local: { token: true } },
  });
  const waitForFiles = async (name: string, version: number): Promise<string> => {
    await waitForService(machine, name, (one) => one.isReady && one.service?.version === version);
    return listFiles(machine, name).join(' ');
  };
  expect([await waitForFiles('plain', 1), await waitForFiles('local', 1)]).toEqual([
    'api.env env peers',
    'api.env env peers token',
  ]);
  await declareService(node, 'plain', { env, identity });
  expect(await waitForFiles('plain', 2)).toBe('api.env bundle.pem env peers socket svid.key svid.pem token');
  const token = machine.read('run/plain/token');
  expect((await lookUpToken(token)).status).toBe(200);
  await declareService(node, 'plain', { env });
  expect(await waitForFiles('plain', 3)).toBe('api.env env peers');
  await expect.poll(async () => (await lookUpToken(token)).status).toBe(403);
});

it('follows KV version 1 beside a rollout, and still replaces an account after that mount is disabled', async () => {
  await cluster.write('sys/mounts/flat', { type: 'kv' });
  await cluster.write('flat/api', { key: 'one' });
  const env = { API: 'flat/api', DB: await cluster.createRole('flat') };
  const names = ['flat', 'flat-reloaded'];
  for (const name of names) await declareService(node, name, { env });
  await using machine = await startHost(node, 'flat', {
    refresh_interval: '1s',
    services: { flat: {}, 'flat-reloaded': { reload: ['true'] } },
  });
  const read = (variable: string) => names.map((name) => readVariables(machine, `${name}/env`)[variable]);
  for (const name of names) await waitForService(machine, name, isReady);
  await cluster.write('flat/api', { key: 'two' });
  await expect.poll(() => read('API_KEY')).toEqual(['two', 'two']);
  const expectLastValue = async (reason: string): Promise<void> => {
    for (const name of names)
      await waitForService(machine, name, ({ items }) => items.some(({ error }) => error?.includes(reason)));
    const revoked = read('DB_USERNAME');
    await cluster.write(`sys/leases/revoke-prefix/${env.DB}`);
    await waitUntil(() => read('DB_USERNAME').every((user) => !revoked.includes(user)));
    expect(read('API_KEY')).toEqual(['two', 'two']);
  };
  await node.data('DELETE', 'sys/mounts/flat');
  await expectLastValue('flat/api');
  const countStarts = (): number => machine.logged.filter((line) => line.includes('delivering version')).length;
  const starts = countStarts();
  await cluster.write('sys/mounts/flat', { type: 'kv' });
  await waitUntil(() => countStarts() === starts + names.length);
  await expectLastValue('does not exist or is deleted');
});

it('follows a changed definition without a poll, and replaces only what has changed', async () => {
  const KEPT = await cluster.createRole('kept');
  const DROPPED = await cluster.createRole('dropped');
  await declareService(node, 'changing', { env: { KEPT, DROPPED }, identity, files: { 'tls.pem': tls } });
  const reload = ['sh', '-c', 'cd $LOCKSTEP_DIRECTORY; echo *.env >> ../../reloads'];
  const services = { changing: { reload, revocation_delay: '0s' } };
  await using machine = await startHost(node, 'second', { refresh_interval: '1h', services });
  await waitForService(machine, 'changing', isReady);
  await waitUntil(() => machine.logged.some((line) => line.includes('subscribed to changes')));
  const readKept = () =>
    ['kept.env', 'tls.pem', 'svid.pem', 'token'].map((file) => machine.read(`run/changing/${file}`));
  const before = readKept();

  await declareService(node, 'changing', {
    env: { KEPT, API: 'secret/shop/api' },
    identity,
    files: { 'tls.pem': tls },
  });
  await expect
    .poll(() => machine.read('reloads'), { timeout: shortWaitTimeoutMs })
    .toBe('dropped.env kept.env\napi.env kept.env\n');
  expect(readKept()).toEqual(before);
  await expect.poll(() => cluster.listLeases(DROPPED)).toEqual([]);
  expect(await cluster.listLeases(KEPT)).toHaveLength(1);
  expect(await waitForService(machine, 'changing', isReady)).toMatchObject({ service: { version: 2 } });

  // A service whose new secret is missing keeps its variables. Once its halted rollout is overridden, it is not ready.
  await declareService(node, 'changing', { env: { KEPT, API: 'secret/shop/late' } });
  await expect.poll(() => node.data('GET', 'sys/services/changing/rollout')).toMatchObject({ state: 'halted' });
  await cluster.write('sys/services/changing/rollout', { now: true });
  await waitForService(machine, 'changing', ({ files }) => files.some(({ state }) => state === 'outdated'));
  expect(readVariables(machine, 'changing/env')).toMatchObject({ API_KEY: 'hunter2' });
  expect(await runAgentCommand(machine, 'status')).toMatchObject({
    code: 2,
    out: expect.stringMatching(/secret\/shop\/late[^]*lockstep service check changing/),
  });
  await cluster.write('secret/data/shop/late', { data: { key: 'new' } });
  await waitForService(machine, 'changing', isReady);
  expect(machine.read('run/changing/api.env')).toBe('API_KEY=new\n');
});

it.each([
  ['deleted', (name: string) => node.data('DELETE', `sys/services/${name}`)],
  ['moved', (name: string) => declareService(node, name, { runs_on: { hosts: 'batch' } })],
])('removes a service that was %s, and delivers it again when it returns', async (name, remove) => {
  const env = { DB: await cluster.createRole(name) };
  await declareService(node, name, { env });
  // Without a token file, the service still needs a token for its lease.
  await using machine = await startHost(node, `host-${name}`, {
    refresh_interval: '1s',
    services: { [name]: { token: false } },
  });
  await waitForService(machine, name, isReady);
  await remove(name);
  const status = await waitForService(machine, name, (one) =>
    getDefinitionError(one).includes('does not run on the host group "web"'),
  );
  expect(status).toMatchObject({ isReady: false, service: { version: 0 } });
  expect(
    [`run/${name}`, `run/.agent/workloads/${name}`].filter((path) => existsSync(join(machine.folder, path))),
  ).toEqual([]);
  await expect.poll(() => cluster.listLeases(env.DB)).toEqual([]);

  await declareService(node, name, { env });
  await waitForService(machine, name, isReady);
  const { DB_USERNAME: username, DB_PASSWORD: password } = readVariables(machine, `${name}/env`);
  await cluster.query({ username, password });
});

it('replaces the revoked token of a service without a lease in one refresh interval', async () => {
  await declareService(node, 'reader', { env: { API: 'secret/shop/api' } });
  const services = { reader: { token: true } };
  await using machine = await startHost(node, 'one', { refresh_interval: '4s', services });
  await waitForService(machine, 'reader', isReady);
  const token = machine.read('run/reader/token');
  await cluster.write('auth/token/revoke', { token });
  await expect.poll(() => machine.read('run/reader/token') !== token, { timeout: 9_000 }).toBe(true);
});

it('replaces the token and the account without a poll when the service is created again', async () => {
  const env = { DB: await cluster.createRole('recreated') };
  await declareService(node, 'recreated', { env });
  await using machine = await startHost(node, 'two', { services: ['recreated'] });
  await waitForService(machine, 'recreated', isReady);
  const token = machine.read('run/recreated/token');
  const account = machine.read('run/recreated/db.env');
  await node.call('DELETE', 'sys/services/recreated');
  await declareService(node, 'recreated', { env });
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
  await waitForService(machine, 'recreated', ({ service }) => (service?.version ?? 0) > 1);
  await expect.poll(() => machine.read('run/recreated/db.env') !== account, { timeout: 9_000 }).toBe(true);
});

it('keeps the files of a service whose login is broken, but does not call it ready', async () => {
  await declareService(node, 'broken', { identity, env: { API: 'secret/shop/api' } });
  await using machine = await startHost(node, 'third', { refresh_interval: '1s', services: ['broken'] });
  await waitForService(machine, 'broken', isReady);
  await cluster.write('sys/service-owners/shop', { runs_on: [{ hosts: '*' }], token_bound_cidrs: ['127.9.0.0/16'] });
  await cluster.write('auth/token/revoke', { token: machine.read('run/broken/token') });
  const status = await waitForService(machine, 'broken', (one) => getDefinitionError(one).includes('cannot log in'));
  expect(status.isReady).toBe(false);
  expect(machine.read('run/broken/env')).toContain('hunter2');
  await node.data('DELETE', 'sys/service-owners/shop');
  await waitForService(machine, 'broken', isReady);
});

it('adds and removes a service at a reload, and is ready without any once the host has logged in', async () => {
  await declareService(node, 'added', { identity });
  await using machine = await startHost(node, 'fourth', {});
  const reload = async (services: readonly string[]): Promise<void> => {
    configureAgent(machine, { services });
    await machine.agent?.reload(() => readAgentConfig(machine.configFile));
  };
  expect(await runAgentCommand(machine, 'status -wait=60s')).toMatchObject({ code: 0 });
  configureAgent(machine, { services: ['added'] });
  expect(await runAgentCommand(machine, 'status')).toMatchObject({
    code: 2,
    out: expect.stringMatching(/has not loaded.*added.*reload/),
  });
  await reload(['added']);
  await waitForService(machine, 'added', isReady);
  expect([machine.read('run/added/env'), machine.read('run/added/peers')]).toEqual(['', '']);
  const token = machine.read('run/added/token');
  await reload([]);
  await expect.poll(async () => (await lookUpToken(token)).status).toBe(403);
  expect(existsSync(join(machine.folder, 'run/added'))).toBe(false);

  await machine.agent?.stop();
  configureAgent(machine, { login: { method: 'approle', role_id: 'unknown' } });
  await machine.startAgent();
  expect(await runAgentCommand(machine, 'status')).toMatchObject({ code: 2 });
});

it('continues with the saved definition and credentials after a restart during an outage', async () => {
  const env = { API: 'secret/shop/api', DB: await cluster.createRole('lasting') };
  await declareService(node, 'lasting', { env, identity });
  await using machine = await startHost(node, 'fifth', { services: ['lasting'] });
  await waitForService(machine, 'lasting', isReady);
  const readFiles = () => ['env', 'svid.key', 'token'].map((file) => machine.read(`run/lasting/${file}`));
  const before = readFiles();
  await machine.agent?.stop();
  await node.stop();
  await machine.startAgent();
  const status = await waitForService(machine, 'lasting', (one) => one.isDelivered && getDefinitionError(one) !== '');
  expect(status.service?.version).toBe(1);
  expect([status.isReady, ...new Set(status.files.map(({ state }) => state))]).toEqual([false, 'outdated']);
  expect(await runAgentCommand(machine, 'status')).toMatchObject({ code: 2 });
  expect(await runAgentCommand(machine, 'status --wait=10s')).toMatchObject({ code: 0 });
  await node.start();
  await waitForService(machine, 'lasting', ({ items }) => items.every(({ error }) => error === undefined));
  expect(readFiles()).toEqual(before);
  expect(await cluster.listLeases(env.DB)).toHaveLength(1);
});
