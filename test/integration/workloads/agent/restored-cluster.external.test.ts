// A host's services while a snapshot in a new cluster replaces a lost one.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockstep, startProgram } from '../../../relay/program.fixture.ts';
import { findAccount, openSession } from '../../../relay/relay.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { startContainment } from '../../access/containment/containment.fixture.ts';
import { findHost } from '../hosts/enrolled-host.fixture.ts';
import {
  declareService,
  isReady,
  runLockstep,
  startHost,
  startServiceCluster,
  waitForService,
} from './services.fixture.ts';

/** Returns an address that leads to `first`, until `moveTo` gives it to another node. */
async function openAddress(first: TestNode) {
  const sockets: Socket[] = [];
  let target = first;
  const server = createServer((socket) => {
    const upstream = connect(Number(new URL(target.http).port), '127.0.0.1');
    for (const one of [socket, upstream]) sockets.push(one.on('error', () => socket.destroy()));
    socket.pipe(upstream).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const moveTo = (node: TestNode): void => {
    target = node;
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => {
    server.close();
    moveTo(first);
  });
  return { address: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, moveTo };
}

/**
 * Starts a host whose service has a relay. Its key `two` and its account are newer than the snapshot, which has the key
 * `one`. The host then reaches the new cluster. With `hasLease`, the snapshot is taken last, and loses nothing.
 */
async function restoreUnderService({ hasLease = false } = {}) {
  const cluster = await startServiceCluster();
  onTestFinished(() => cluster.close());
  const old = cluster.node;
  const seal = { type: 'static', key_file: join(old.configFile, '../../seal.key') };
  const node = await startTestNode({ hasTls: true, settings: { seal } });
  onTestFinished(() => node.close());
  const caFile = join(node.folder, 'both.pem');
  writeFileSync(caFile, [old, node].map((one) => readFileSync(one.caFile, 'utf8')).join('\n'));
  // The relay checks its account when it renews the lease, and each minute.
  const relay = await cluster.createRole('orders', { default_ttl: hasLease ? '10m' : '70s', max_ttl: '1h' });
  await cluster.write('secret/data/shop/orders', { data: { key: 'one' } });
  const env = { KEY: 'secret/shop/orders#key', DATABASE_URL: { relay } };
  await declareService(old, 'orders', { env });
  const { address, moveTo } = await openAddress(old);
  const reload = ['sh', '-c', 'cd "$LOCKSTEP_DIRECTORY"; . ./env; echo $KEY >> ../../loaded'];
  const settings = { address, ca_cert: caFile, refresh_interval: '1s' };
  const machine = await startHost(old, 'web-1', { ...settings, services: { orders: { reload, token: true } } });
  onTestFinished(() => machine.agent?.stop());
  await waitForService(machine, 'orders', isReady);
  await waitUntil(async () => (await findHost(old, 'web-1'))?.services[0]?.ready);
  const takeSnapshot = async () => (await old.client.call('GET', 'sys/storage/raft/snapshot')).bytes;
  const earlier = await takeSnapshot();

  await cluster.write('secret/data/shop/orders', { data: { key: 'two' } });
  await declareService(old, 'orders', { env, replace_credentials: true });
  await waitUntil(async () => (await old.data('GET', 'sys/services/orders/rollout'))['state'] === 'complete');
  const loaded = machine.read('loaded');
  expect(loaded).toMatch(/two\n$/);
  const options = ['--service', 'orders', '--only-relays', '--agent-config', machine.configFile];
  const command = ['sh', '-c', 'echo "$DATABASE_URL"; exec sleep 600'];
  const program = startProgram([...lockstep, 'run', ...options, '--', ...command], {});
  onTestFinished(() => program[Symbol.asyncDispose]());
  const url = await waitUntil(() => program.lines[0]);
  const session = await openSession(url);

  const token = machine.read('run/orders/token');
  await node.client.write('sys/storage/raft/snapshot-force', hasLease ? await takeSnapshot() : earlier);
  node.rootToken = old.rootToken;
  await old.stop();
  moveTo(node);
  if (!hasLease) {
    await waitUntil(() => machine.read('run/orders/token') !== token);
    await expect.poll(() => program.errorLines.join('\n'), { timeout: 70_000 }).toMatch(/lease resume|revoked/);
  }
  const listReloads = (): string => machine.read('loaded').slice(loaded.length);
  return { node, machine, program, relay, url, session, listReloads };
}

test('a service keeps its values and its account until lease resume, and then tries the older values', async () => {
  const { node, machine, url, session, listReloads } = await restoreUnderService();
  expect.soft(machine.read('run/orders/env')).toContain('two');
  expect.soft(listReloads()).toBe('');
  await session.client.query('SELECT 1');
  expect(await findAccount(url)).toBe(session.account);
  expect((await runLockstep(node, 'service rollout orders')).out).toContain('lockstep lease resume');

  machine.logged.length = 0;
  await node.client.write('sys/leases/resume', {});
  await expect.poll(listReloads).toMatch(/one\n$/);
  expect(machine.logged.join()).toContain('trying revision');
  await expect.poll(() => findAccount(url), { timeout: 40_000, interval: 500 }).not.toBe(session.account);
}, 180_000);

test('a containment closes the connections of a kept account', async () => {
  const { node, program, session } = await restoreUnderService();
  await session.client.query('SELECT 1');
  await startContainment(node.client, 'web-1');
  await session.lost;
  await expect.poll(() => program.errorLines.join('\n')).toContain('was revoked, so the relay closed');
}, 180_000);

test.each(['lease', 'token'])(
  'the revocation of its %s during the pause closes the connections of an account',
  async (kind) => {
    const { node, program, relay, session } = await restoreUnderService({ hasLease: true });
    await session.client.query('SELECT 1');
    const prefix = kind === 'lease' ? relay : 'auth/spiffe';
    await node.client.write(`sys/leases/revoke-prefix/${prefix}`, { sync: false });
    await expect
      .poll(() => program.errorLines.join('\n'), { timeout: 75_000 })
      .toContain('was revoked, so the relay closed');
    await session.lost;
  },
  180_000,
);

test('a restart of the agent during the pause does not reload a service with a relay', async () => {
  const { machine, listReloads } = await restoreUnderService();
  await machine.agent?.stop();
  machine.logged.length = 0;
  await machine.startAgent();
  await waitUntil(() => listReloads() !== '' || machine.logged.join().includes('the reload waits'));
  expect(listReloads()).toBe('');
}, 180_000);

test('a failed request during the pause does not reload a service with a relay', async () => {
  const { node, machine, listReloads } = await restoreUnderService();
  const countAttempts = (): number =>
    machine.agent?.status().workloads[0]?.items.find(({ name }) => name === 'reload')?.failures ?? 0;
  const expectNoReload = async (): Promise<void> => {
    const attempts = countAttempts();
    await expect.poll(() => listReloads() !== '' || countAttempts() > attempts, { timeout: 60_000 }).toBe(true);
    expect(listReloads()).toBe('');
  };
  // A sealed node answers each request with 503.
  await node.client.write('sys/seal', {});
  await expectNoReload();
  // A new process has not seen the pause.
  await machine.agent?.stop();
  await machine.startAgent();
  await expectNoReload();
}, 240_000);
