import { type RealDatabase, realDatabases } from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { Wire } from '@lockstep/engine-database/test-servers/wire.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openRealNode, type RealNode } from '../../support/real-node.fixture.ts';

const patient = 300_000;
/** Exceeds the connection pool size, so that some requests queue. */
const waiting = 10;
/** Long enough for a request to get to its database on a busy machine. */
const hasty = '8s';
let node: RealNode;
/** Proxy for the second PostgreSQL connection. */
let wire: Wire;
const servers = new Map<string, RealDatabase>();

beforeAll(async () => {
  node = await openRealNode();
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  const started = await Promise.all(
    Object.entries(realDatabases).map(async ([name, start]) => ({ name, server: await start() })),
  );
  for (const { name, server } of started) if (server !== undefined) await configure(name, server, server.port);
  const postgresql = servers.get('PostgreSQL') ?? expect.unreachable();
  wire = await Wire.open(postgresql.port);
  await configure('slow', postgresql, wire.port);
}, patient);
afterAll(async () => {
  await node.close();
  await wire.close();
  for (const server of new Set(servers.values())) await server.stop();
}, patient);

async function configure(name: string, server: RealDatabase, port: number): Promise<void> {
  servers.set(name, server);
  const connection = { ...server.connection(port), allowed_roles: '*', max_open_connections: name === 'slow' ? 1 : 4 };
  const role = { db_name: name, creation_statements: [server.creationStatement] };
  expect((await node.call('POST', `database/config/${name}`, { body: connection })).status).toBe(204);
  expect((await node.call('POST', `database/roles/${name}`, { body: role })).status).toBe(204);
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function ask(name: string, timeout: string): Promise<Answer> {
  const headers = { 'X-Vault-Token': node.rootToken, 'X-Lockstep-Timeout': timeout };
  const answer = await fetch(`${node.files.http}/v1/database/creds/${name}`, { headers });
  return { status: answer.status, text: await answer.text() };
}

/** Issued usernames, by database. */
const given = new Map<RealDatabase | undefined, string[]>();

async function getAccount(name: string): Promise<void> {
  const { text } = await ask(name, '90s');
  const username = /"username":"([^"]+)"/.exec(text)?.[1] ?? expect.unreachable(text);
  const server = servers.get(name);
  given.set(server, [...(given.get(server) ?? []), username].toSorted());
}

async function nothingStaysBehind(): Promise<void> {
  for (const server of new Set(servers.values()))
    await expect
      .poll(async () => (await server.accounts()).toSorted(), { timeout: patient / 2, interval: 500 })
      .toEqual(given.get(server) ?? []);
}

test('requests to hung databases time out while other databases keep issuing accounts', {
  timeout: patient,
}, async () => {
  const hanging = ['MariaDB', 'Redis', 'slow'].filter((name) => servers.has(name));
  for (const name of hanging) await getAccount(name);
  const goOn = Promise.withResolvers<undefined>();
  wire.answersAfter = () => goOn.promise;
  const halted = [servers.get('MariaDB'), servers.get('Redis')];
  for (const server of halted) server?.process.pause();
  try {
    let answered = 0;
    const asked = hanging.flatMap((name) =>
      Array.from({ length: waiting }, async () => {
        const answer = await ask(name, hasty);
        answered++;
        return answer;
      }),
    );
    await getAccount('PostgreSQL');
    expect(answered).toBe(0);
    for (const { status, text } of await Promise.all(asked)) {
      expect(status, text).toBe(503);
      expect(text).toMatch(/127.0.0.1:\d+ did not answer in time/);
    }
  } finally {
    for (const server of halted) server?.process.resume();
    goOn.resolve(undefined);
  }
  await nothingStaysBehind();
});

test('requests to a slow database succeed late or time out, without delaying other databases', {
  timeout: patient,
}, async () => {
  await getAccount('slow');
  // Delay each response until another connection has issued an account.
  let served = 0;
  wire.answersAfter = async () => {
    await getAccount('PostgreSQL');
    served++;
  };
  await Promise.all([getAccount('slow'), getAccount('slow'), getAccount('slow')]);
  expect(served).toBeGreaterThanOrEqual(3);

  const told = Promise.withResolvers<undefined>();
  wire.answersAfter = () => told.promise;
  const { status, text } = await ask('slow', hasty);
  await getAccount('PostgreSQL');
  told.resolve(undefined);
  expect(status, text).toBe(503);
  expect(text).toContain('did not answer in time');
  await nothingStaysBehind();
  await getAccount('slow');
});

test('a hung database does not delay lease expiry on another connection of the same mount', {
  timeout: patient,
}, async () => {
  const postgresql = servers.get('PostgreSQL') ?? expect.unreachable();
  const role = { db_name: 'PostgreSQL', creation_statements: [postgresql.creationStatement], default_ttl: 2 };
  await node.call('POST', 'database/roles/brief', { body: role });
  await node.call('POST', 'database/roles/hung', { body: { ...role, db_name: 'slow', default_ttl: 3600 } });
  for (let count = 0; count < 20; count++) expect((await ask('hung', '90s')).status).toBe(200);
  const resumed = Promise.withResolvers<undefined>();
  wire.answersAfter = () => resumed.promise;
  try {
    await node.call('POST', 'sys/leases/revoke-prefix/database/creds/hung', { body: { sync: false } });
    const { username } = JSON.parse((await ask('brief', '90s')).text).data;
    await expect
      .poll(async () => await postgresql.accounts(), { timeout: 20_000, interval: 200 })
      .not.toContain(username);
  } finally {
    resumed.resolve(undefined);
  }
  await nothingStaysBehind();
});
