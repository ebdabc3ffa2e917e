// Runs the services of examples/services under load while every credential that they hold is replaced.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type JsonObject, openClient, requireApplied } from '@lockstep/client';
import { nextBasePort, reservePorts } from '../support/cluster/ports.ts';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import { enableDatabaseEngine, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import pg from 'pg';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { pause } from '../support/wait.ts';

/**
 * TTL of the credentials. Each is renewed at half its TTL, and the remaining half must outlast an election on a busy
 * machine.
 */
const ttlSeconds = 10;
const lifetimeCount = 10;
const exampleFolder = join(repositoryRoot, 'examples/services');

test('the example survives ten lifetimes, a CA rotation and a leader kill', async ({ annotate }) => {
  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true }));
  const folder = cluster.directory;
  const postgresql = await startDevPostgresql(nextBasePort());
  if ('missing' in postgresql) throw new Error(postgresql.missing);
  resources.defer(postgresql.stop);
  await enableDatabaseEngine(cluster, postgresql);

  const { caFile } = cluster;
  const leader = await cluster.waitForLeader();
  const cliEnv = { VAULT_ADDR: leader.http, VAULT_CACERT: caFile, VAULT_TOKEN: cluster.rootToken };
  await promisify(execFile)(join(exampleFolder, 'setup.sh'), [folder], {
    env: { ...cliEnv, PATH: `${join(repositoryRoot, 'scripts')}:${process.env['PATH']}` },
  });
  // The services connect to the leader first, so that killing it also breaks their connections.
  const addresses = [...new Set([leader, ...cluster.nodes])].map((node) => node.grpc);
  const admin = resources.adopt(openClient({ addresses, caFile, token: cluster.rootToken }), (one) => one.close());
  const write = async (path: string, data: JsonObject) => requireApplied(await admin.request('write', path, data));
  await write('database/roles/app', { default_ttl: ttlSeconds, max_ttl: ttlSeconds + 7 });
  for (const name of ['orders', 'storefront']) {
    requireApplied(await admin.request('patch', `shop-pki/roles/${name}`, { ttl: ttlSeconds }));
    await write(`auth/approle/role/${name}`, { token_ttl: ttlSeconds, token_max_ttl: 4 * ttlSeconds });
  }

  const ports = await reservePorts();
  const env = {
    LOCKSTEP_GRPC_ADDRS: addresses.join(','),
    VAULT_CACERT: caFile,
    ORDERS_PORT: String(ports.grpc),
    STOREFRONT_PORT: String(ports.http),
    PGHOST: '127.0.0.1',
    PGPORT: String(postgresql.port),
    PGDATABASE: 'postgres',
  };
  let output = '';
  const start = async (name: string): Promise<ChildProcess> => {
    const args = [`--env-file=${join(folder, `${name}.env`)}`, join(exampleFolder, `${name}.ts`)];
    const child = resources.adopt(spawn(process.execPath, args, { env }), (one) => void one.kill('SIGKILL'));
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    await expect.poll(() => output).toContain(`${name} is listening`);
    return child;
  };
  const processes = [await start('orders'), await start('storefront')];

  const load = new Load(`http://127.0.0.1:${ports.http}/`);
  resources.defer(() => load.stop());
  const waitForLifetimes = async (count: number): Promise<void> => {
    // Expect two certificates per lifetime, because each is replaced halfway through.
    const isReached = (): boolean => load.accounts.size > count && load.certificates.size > 2 * count;
    await expect.poll(() => load.failures.length > 0 || isReached()).toBe(true);
    expect(load.failures, output).toEqual([]);
  };

  await waitForLifetimes(2);
  const root = { common_name: 'Shop root', issuer_name: 'next', key_type: 'ec', ttl: '8760h' };
  await write('shop-pki/root/rotate/internal', root);
  await write('shop-pki/root/replace', { default: 'next' });
  await waitForLifetimes(load.accounts.size + 2);
  requireApplied(await admin.request('delete', 'shop-pki/issuer/first'));

  await waitForLifetimes(load.accounts.size);
  const victim = await cluster.waitForLeader();
  await victim.process.kill();
  requireApplied(await admin.kv.patch({ path: 'shop/storefront', data: { second: 'another-key' } }));
  // This timeout is shorter than the interval between periodic reads, so only an event can deliver the key in time.
  await expect.poll(async () => (await load.send('another-key')).status, { timeout: 20_000 }).toBe(200);

  // All lifetimes together take longer than one wait may.
  for (let count = 1; count <= lifetimeCount; count++) await waitForLifetimes(count);
  await load.stop();
  for (const child of processes.toReversed()) {
    child.kill('SIGTERM');
    expect(await once(child, 'exit'), output).toEqual([0, null]);
  }
  expect(load.failures, output).toEqual([]);
  expect(await admin.request('list', 'sys/leases/lookup/auth/approle/login')).toMatchObject({ code: 'not-found' });
  expect(await admin.request('list', 'sys/leases/lookup/database/creds/app')).toMatchObject({ code: 'not-found' });
  const { username: user, password } = postgresql.login;
  const superuser = new pg.Pool({ host: '127.0.0.1', port: postgresql.port, database: 'postgres', user, password });
  resources.defer(() => superuser.end());
  expect((await superuser.query('SELECT usename FROM pg_user')).rows).toEqual([{ usename: user }]);
  await annotate(
    `${load.count} requests, ${load.certificates.size} certificates, ${load.accounts.size} accounts; output: ${output}`,
  );
});

/** Sends requests to the storefront from four workers, without retries. */
class Load {
  readonly failures: string[] = [];
  readonly accounts = new Set<string>();
  readonly certificates = new Set<string>();
  count = 0;
  readonly #url: string;
  readonly #workers: readonly Promise<void>[];
  #isStopped = false;

  constructor(url: string) {
    this.#url = url;
    this.#workers = Array.from({ length: 4 }, () => this.#work());
  }

  async send(key: string): Promise<{ readonly status: number; readonly body: string }> {
    const response = await fetch(this.#url, { headers: { authorization: `Bearer ${key}` } });
    return { status: response.status, body: await response.text() };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  async #work(): Promise<void> {
    while (!this.#isStopped) {
      this.count++;
      try {
        const { status, body } = await this.send('example-key');
        if (status !== 200) throw new Error(`status ${status}`);
        const { databaseAccount, clientCertificate } = JSON.parse(body);
        this.accounts.add(databaseAccount);
        this.certificates.add(clientCertificate);
      } catch (error) {
        this.failures.push(String(error));
      }
      await pause(40);
    }
  }
}
