import {
  type DatabaseTestServer,
  databaseTestServers,
} from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { FaultInjectingProxy } from '@lockstep/engine-database/test-servers/fault-proxy.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs } from '../../support/wait.ts';

/** Exceeds the connection pool size, so that some requests queue. */
const concurrentRequests = 10;
/** Long enough for a request to get to its database on a busy machine. */
const shortTimeout = '8s';
let node: TestNode;
/** Proxy for the second PostgreSQL connection. */
let wire: FaultInjectingProxy;
const servers = new Map<string, DatabaseTestServer>();

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  const started = await Promise.all(
    Object.entries(databaseTestServers).map(async ([name, start]) => ({ name, server: await start() })),
  );
  for (const { name, server } of started) if (server !== undefined) await configure(name, server, server.port);
  const postgresql = servers.get('PostgreSQL') ?? expect.unreachable();
  wire = await FaultInjectingProxy.open(postgresql.port);
  await configure('slow', postgresql, wire.port);
});
afterAll(async () => {
  await node.close();
  await wire.close();
  for (const server of new Set(servers.values())) await server.stop();
});

async function configure(name: string, server: DatabaseTestServer, port: number): Promise<void> {
  servers.set(name, server);
  const connection = { ...server.connection(port), allowed_roles: '*', max_open_connections: name === 'slow' ? 1 : 4 };
  const role = { db_name: name, creation_statements: [server.creationStatement] };
  expect((await node.call('POST', `database/config/${name}`, { body: connection })).status).toBe(204);
  expect((await node.call('POST', `database/roles/${name}`, { body: role })).status).toBe(204);
}

interface CredentialResponse {
  readonly status: number;
  readonly text: string;
}

async function requestCredentials(name: string, timeout: string): Promise<CredentialResponse> {
  const headers = { 'X-Lockstep-Timeout': timeout };
  const { status, text } = await node.call('GET', `database/creds/${name}`, { headers });
  return { status, text };
}

/** Issued usernames, by database. */
const issued = new Map<DatabaseTestServer | undefined, string[]>();

async function getAccount(name: string): Promise<void> {
  const { text } = await requestCredentials(name, '90s');
  const username = /"username":"([^"]+)"/.exec(text)?.[1] ?? expect.unreachable(text);
  const server = servers.get(name);
  issued.set(server, [...(issued.get(server) ?? []), username].toSorted());
}

async function expectNoOrphans(): Promise<void> {
  for (const server of new Set(servers.values()))
    await expect
      .poll(async () => (await server.listAccounts()).toSorted(), { interval: 500 })
      .toEqual(issued.get(server) ?? []);
}

test('requests to hung databases time out while other databases keep issuing accounts', async () => {
  const hanging = ['MariaDB', 'Redis', 'slow'].filter((name) => servers.has(name));
  for (const name of hanging) await getAccount(name);
  const resume = Promise.withResolvers<undefined>();
  wire.beforeResponse = () => resume.promise;
  const halted = [servers.get('MariaDB'), servers.get('Redis')];
  for (const server of halted) server?.process.pause();
  try {
    let completed = 0;
    const pending = hanging.flatMap((name) =>
      Array.from({ length: concurrentRequests }, async () => {
        const response = await requestCredentials(name, shortTimeout);
        completed++;
        return response;
      }),
    );
    await getAccount('PostgreSQL');
    expect(completed).toBe(0);
    for (const { status, text } of await Promise.all(pending)) {
      expect(status, text).toBe(503);
      expect(text).toMatch(/127.0.0.1:\d+ did not answer in time/);
    }
  } finally {
    for (const server of halted) server?.process.resume();
    resume.resolve(undefined);
  }
  await expectNoOrphans();
});

test('requests to a slow database succeed late or time out, without delaying other databases', async () => {
  await getAccount('slow');
  // Hold each response from the slow database until a request to the healthy database has succeeded.
  let served = 0;
  wire.beforeResponse = async () => {
    await getAccount('PostgreSQL');
    served++;
  };
  await Promise.all([getAccount('slow'), getAccount('slow'), getAccount('slow')]);
  expect(served).toBeGreaterThanOrEqual(3);

  const released = Promise.withResolvers<undefined>();
  wire.beforeResponse = () => released.promise;
  const { status, text } = await requestCredentials('slow', shortTimeout);
  await getAccount('PostgreSQL');
  released.resolve(undefined);
  expect(status, text).toBe(503);
  expect(text).toContain('did not answer in time');
  await expectNoOrphans();
  await getAccount('slow');
});

test('a hung database does not delay lease expiry on another connection of the same mount', async () => {
  const postgresql = servers.get('PostgreSQL') ?? expect.unreachable();
  const role = { db_name: 'PostgreSQL', creation_statements: [postgresql.creationStatement], default_ttl: 2 };
  await node.call('POST', 'database/roles/brief', { body: role });
  await node.call('POST', 'database/roles/hung', { body: { ...role, db_name: 'slow', default_ttl: 3600 } });
  for (let count = 0; count < 20; count++) expect((await requestCredentials('hung', '90s')).status).toBe(200);
  const resumed = Promise.withResolvers<undefined>();
  wire.beforeResponse = () => resumed.promise;
  try {
    await node.call('POST', 'sys/leases/revoke-prefix/database/creds/hung', { body: { sync: false } });
    const { username } = JSON.parse((await requestCredentials('brief', '90s')).text).data;
    // A delayed expiry would run when the hung revocations time out.
    const polling = { timeout: shortWaitTimeoutMs, interval: 200 };
    await expect.poll(() => postgresql.listAccounts(), polling).not.toContain(username);
  } finally {
    resumed.resolve(undefined);
  }
  await expectNoOrphans();
});
