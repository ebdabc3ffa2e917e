// How an agent uses its connections. A fleet multiplies the cost of one host's start by a thousand.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync } from 'node:fs';
import type { ClientRequest } from 'node:http';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client';
import { openAgentContext } from '@lockstep/agent/workload/context';
import { startWorkload } from '@lockstep/agent/workload/workload';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait.ts';
import { findHost, HostMachine } from '../hosts/enrolled-host.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import {
  configureAgent,
  declareService,
  isReady,
  startHost,
  startServiceCluster,
  waitForService,
} from './services.fixture.ts';

const services = Array.from({ length: 10 }, (_, index) => `service-${index}`);
let cluster: SecretsCluster;

beforeAll(async () => {
  cluster = await startServiceCluster();
  const DB = await cluster.createRole('first');
  for (const name of services) {
    await Promise.all(['a', 'b'].map((key) => cluster.write(`secret/data/shop/${name}/${key}`, { data: { key } })));
    const env = { COMMON: 'secret/shop/api', A: `secret/shop/${name}/a`, B: `secret/shop/${name}/b` };
    await declareService(cluster.node, name, {
      env: { ...env, ...(name === services[0] && { DB }) },
      identity: ['svid'],
    });
  }
});
afterAll(() => cluster.close());

/** Starts a machine's agent, and returns the growing list of all its HTTP requests, including the subscription. */
async function startRecorded(machine: HostMachine): Promise<readonly ClientRequest[]> {
  const inAgent = new AsyncLocalStorage<true>();
  const requests: ClientRequest[] = [];
  const record = (message: unknown): void => {
    if (inAgent.getStore()) requests.push(Object(message).request);
  };
  subscribe('http.client.request.created', record);
  onTestFinished(() => void unsubscribe('http.client.request.created', record));
  await inAgent.run(true, () => machine.startAgent());
  return requests;
}

/** Returns the paths of the requests in the audit log from a character offset. A batch has one for each item. */
const listAudited = (offset: number): readonly string[] =>
  cluster.node.audited
    .slice(offset)
    .split('\n')
    .slice(0, -1)
    .flatMap((line) => (line.includes('"type":"response"') ? JSON.parse(line).request.path : []));

/**
 * Starts a new host, and returns its requests once the cluster has its reports, and the agent has saved the members.
 */
async function startMeasured(
  name: string,
  settings: JsonObject = {},
): Promise<AsyncDisposable & { readonly requests: readonly ClientRequest[] }> {
  const { node } = cluster;
  const machine = await HostMachine.enroll(node, name);
  onTestFinished(() => machine.agent?.stop());
  const entries = services.map((service, index) => [service, index === 1 ? { reload: ['true'] } : {}]);
  // The agent saves only the addresses that differ from its configured ones.
  const address = `https://localhost:${new URL(node.http).port}`;
  configureAgent(machine, { ...settings, address, services: Object.fromEntries(entries) });
  const countReporters = async (): Promise<unknown> => (await node.data('GET', 'spiffe/rotation'))['reporter_count'];
  const reporters = await countReporters();
  const requests = await startRecorded(machine);
  await waitUntil(async () => (await findHost(node, name))?.services.filter(({ ready }) => ready).length === 10);
  await waitUntil(async () => (await countReporters()) !== reporters);
  await waitUntil(() => existsSync(join(machine.folder, 'run/.agent/members')));
  return { requests, [Symbol.asyncDispose]: () => machine[Symbol.asyncDispose]() };
}

test('a host starts ten services with five requests, over one connection beside its subscription', async () => {
  const measure = async (name: string) => {
    const offset = cluster.node.audited.length;
    await using host = await startMeasured(name);
    return {
      requests: host.requests.length,
      connections: new Set(host.requests.map(({ socket }) => socket)).size,
      logins: listAudited(offset).filter((path) => path === 'auth/spiffe/login').length,
    };
  };
  let cost = await measure('web-1');
  // If a busy machine pauses a batch, the agent rightly opens another connection.
  // A regression would affect every start.
  for (const name of ['web-2', 'web-3']) if (cost.connections > 2) cost = await measure(name);
  expect(cost).toEqual({ requests: 5, connections: 2, logins: 1 });
});

// Otherwise a host's first report could precede that of its trust bundle, which would need another request.
test('a workload without a reload command has loaded its files as soon as it is ready', async () => {
  const folder = createTemporaryFolder('lockstep-workload-');
  onTestFinished(folder.remove);
  const context = openAgentContext({ connection: cluster.connection, now: Date.now, log: () => undefined });
  onTestFinished(context.client.close);
  const workload = startWorkload(context, {
    name: 'plain',
    directory: join(folder.path, 'plain'),
    stateDirectory: join(folder.path, 'state'),
    access: { kind: 'agent' },
    login: { kind: 'own', login: { method: 'token', token: () => cluster.node.rootToken } },
    files: [],
    hasTokenFile: true,
  });
  onTestFinished(() => workload.stop({ revoke: false }));
  await workload.ready;
  expect(workload.getOutcome()).toEqual({ kind: 'reloaded' });
});

test('a steady host sends fewer than two requests in each refresh interval, and its poll writes one audit line', async () => {
  await using host = await startMeasured('steady', { refresh_interval: '1s' });
  const before = host.requests.length;
  const offset = cluster.node.audited.length;
  const startMs = performance.now();
  // A busy machine can separate the timers of one poll, so it is enough that some polls have no line between them.
  const listLines = (): readonly string[] => cluster.node.audited.slice(offset).split('\n');
  const isShort = (line: string): boolean => line.includes('"poll_id"') && !line.includes('"response":');
  await waitUntil(() => listLines().some((_, at, lines) => lines.slice(at, at + 4).filter(isShort).length === 4));
  const { poll_id: pollId } = JSON.parse(listLines().findLast(isShort) ?? '');
  const full = cluster.node.audited.split('\n').find((line) => line.includes(pollId));
  expect(JSON.parse(full ?? '').response.data).toMatchObject({
    holders: expect.arrayContaining([expect.objectContaining({ valid: true, lease_ttls: [expect.any(Number)] })]),
    trust_bundle_confirmed: true,
  });
  expect(host.requests.length - before).toBeLessThan((2 * (performance.now() - startMs)) / 1_000);
});

test('a database that hangs holds back no certificate, no secret and no other service', async () => {
  const { connection, node, postgresql } = cluster;
  const lock = new pg.Client({
    host: '127.0.0.1',
    port: postgresql.port,
    user: postgresql.admin.username,
    password: postgresql.admin.password,
    database: 'postgres',
  });
  await lock.connect();
  onTestFinished(() => lock.end());
  await lock.query('SELECT pg_advisory_lock(1)');
  const path = await cluster.createRole('hung', {
    creation_statements: `SELECT pg_advisory_xact_lock(1); CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
  await cluster.write('spiffe/role/web', { template: '/web' });
  const options = { connection: { ...connection, token: node.rootToken }, now: Date.now, log: () => undefined };
  const { client, minter } = openAgentContext(options);
  onTestFinished(client.close);
  let answered = 0;
  const accounts = services.map((idempotencyKey) =>
    client.request('read', path, {}, { idempotencyKey }).finally(() => (answered += 1)),
  );
  await waitUntil(async () => (await lock.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount !== 0);
  const svid = await minter.mint(client, { mount: 'spiffe', role: 'web', workload: {} }, new AbortController().signal);
  const secret = await client.request('read', 'secret/data/shop/api');
  expect([svid.spiffeId, secret.kind, answered]).toEqual(['spiffe://example.org/web', 'applied', 0]);
  await lock.query('SELECT pg_advisory_unlock(1)');
  expect((await Promise.all(accounts))[0]?.kind).toBe('applied');

  await lock.query('SELECT pg_advisory_lock(1)');
  await declareService(node, 'hung', { env: { DB: path } });
  await using machine = await startHost(node, 'hung', { services: ['hung', 'service-2'] });
  await waitForService(machine, 'service-2', isReady);
  const [hung] = machine.agent?.status().workloads ?? [];
  expect([hung?.isReady, hung?.items.filter(({ failures }) => failures > 0)]).toEqual([false, []]);
  await lock.query('SELECT pg_advisory_unlock(1)');
  await waitForService(machine, 'hung', isReady);
});
