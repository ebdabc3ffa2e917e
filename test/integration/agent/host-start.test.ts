// How an agent uses its connections. A fleet multiplies the cost of one host's start by a thousand.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { openAgentContext } from '@lockstep/agent/workload/context';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../../support/wait.ts';
import { findHost, HostMachine } from '../hosts/enrolled-host.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import { declareService, startServiceCluster } from './services.fixture.ts';

const services = Array.from({ length: 10 }, (_, index) => `service-${index}`);
let cluster: SecretsCluster;

beforeAll(async () => {
  cluster = await startServiceCluster();
  for (const name of services) {
    await Promise.all(['a', 'b'].map((key) => cluster.write(`secret/data/shop/${name}/${key}`, { data: { key } })));
    const env = { COMMON: 'secret/shop/api', A: `secret/shop/${name}/a`, B: `secret/shop/${name}/b` };
    await declareService(cluster.node, name, { env });
  }
});
afterAll(() => cluster.close());

/** Starts a new host, and counts its work until the cluster has its reports. The counts include the subscription. */
async function measureStart(name: string): Promise<{ requests: number; connections: number; items: number }> {
  const { node } = cluster;
  await using machine = await HostMachine.enroll(node, name, services);
  const countReporters = async (): Promise<unknown> => (await node.data('GET', 'spiffe/rotation'))['reporter_count'];
  const [reporters, auditStart] = [await countReporters(), node.audited.length];
  const inAgent = new AsyncLocalStorage<true>();
  const requests: ClientRequest[] = [];
  const record = (message: unknown): void => void (inAgent.getStore() && requests.push(Object(message).request));
  subscribe('http.client.request.created', record);
  onTestFinished(() => void unsubscribe('http.client.request.created', record));
  await inAgent.run(true, () => machine.startAgent());
  await waitUntil(async () => (await findHost(node, name))?.services.filter(({ ready }) => ready).length === 10);
  await waitUntil(async () => (await countReporters()) !== reporters);
  const items = node.audited
    .slice(auditStart)
    .split('\n')
    .filter((line) => line.includes('"type":"response"') && !/"path":"(sys\/hosts|spiffe\/rotation)"/.test(line));
  const connections = new Set(requests.map(({ socket }) => socket)).size;
  // The read of the members follows a timer, so only a slow start includes it.
  const { length } = requests.filter(({ path }) => !path.startsWith('/v1/sys/health?members'));
  return { requests: length, connections, items: items.length };
}

test('a host starts ten services with 15 requests, over one connection beside its subscription', async () => {
  let cost = await measureStart('web-1');
  // If a busy machine pauses a batch, the agent rightly opens another connection. A regression would affect every start.
  for (const name of ['web-2', 'web-3']) if (cost.connections > 2) cost = await measureStart(name);
  expect(cost.connections).toBe(2);
  expect(cost.requests).toBeLessThanOrEqual(15);
  // Each service mints a JWT, logs in, and reads its definition and three secrets.
  expect(cost.items).toSatisfy((items: number) => items > 60 && items < 75);
});

test('a database that hangs holds back no certificate and no secret', async () => {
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
});
