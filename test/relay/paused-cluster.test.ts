// A relay whose cluster is replaced with a restored one, which issues no account until `lockstep lease resume`.
import { once } from 'node:events';
import { createServer, request as sendRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { RequestError } from '@lockstep/client/request-error';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { waitUntil } from '../support/wait.ts';
import {
  createAppRole,
  createRole,
  openSession,
  prepareCluster,
  startRelay,
  startTlsPostgresql,
  type TlsPostgresql,
} from './relay.fixture.ts';

/** Returns the status with which the proxy refuses a request, or undefined to forward it. */
type Fault = (request: { readonly path: string; readonly hasFirstToken: boolean }) => number | undefined;

const lookupPath = '/v1/sys/leases/lookup';
let database: TlsPostgresql;

beforeAll(async () => {
  database = await startTlsPostgresql();
});
afterAll(() => database.stop());

/** Starts a relay with a session, and restores a snapshot under it. Only with `hasLease` does that have the account. */
async function restoreUnderRelay({ hasLease = false, fault }: { readonly hasLease?: boolean; readonly fault?: Fault }) {
  const old = await startTestNode();
  onTestFinished(() => old.close());
  const seal = { type: 'static', key_file: join(old.configFile, '../../seal.key') };
  const node = await startTestNode({ settings: { seal } });
  onTestFinished(() => node.close());
  await prepareCluster(old.client);
  const path = await createRole(old.client, database.connection, { default_ttl: '1h' });
  const login = { ...(await createAppRole(old.client)).login };
  const takeSnapshot = async () => (await old.client.call('GET', 'sys/storage/raft/snapshot')).bytes;
  const earlier = await takeSnapshot();

  const proxy: { target: string; fault: Fault | undefined; checks: number } = {
    target: old.http,
    fault: undefined,
    checks: 0,
  };
  let firstToken: unknown;
  const server = createServer((request, response) => {
    const { url = '', method, headers } = request;
    const token = headers['x-vault-token'] ?? headers.authorization;
    firstToken ??= token;
    const hasFirstToken = token === firstToken;
    if (url === lookupPath && hasFirstToken) proxy.checks++;
    const status = proxy.fault?.({ path: url, hasFirstToken });
    if (status !== undefined) {
      response.writeHead(status, { 'content-type': 'application/json' }).end('{"errors":["refused by the proxy"]}');
      return;
    }
    const upstream = sendRequest(proxy.target + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(upstream.on('error', () => response.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { aheadMs: 0 };
  const now = (): number => Date.now() + clock.aheadMs;
  const relay = await startRelay(old, path, { login, address, checkIntervalMs: 200, now });
  onTestFinished(() => relay[Symbol.asyncDispose]());
  const session = await openSession(relay.url);

  await node.client.write('sys/storage/raft/snapshot-force', hasLease ? await takeSnapshot() : earlier);
  node.rootToken = old.rootToken;
  proxy.fault = fault;
  proxy.target = node.http;

  /** Waits until the relay has begun and finished a check of its account, and expects that it has kept the account. */
  const expectOpenSession = async (): Promise<void> => {
    const checks = proxy.checks + 3;
    await waitUntil(() => proxy.checks >= checks || relay.relay.status().accounts.length === 0);
    await expect(session.client.query('SELECT 1')).resolves.toMatchObject({ rowCount: 1 });
  };
  return { node, path, login, proxy, clock, session, expectOpenSession };
}

test('keeps an account whose token is refused until its lease is revoked', async () => {
  const { node, path, session, expectOpenSession } = await restoreUnderRelay({
    hasLease: true,
    // The cluster refuses a token that has expired in the snapshot.
    fault: ({ hasFirstToken }) => (hasFirstToken ? 403 : undefined),
  });
  await expectOpenSession();
  await node.client.write(`sys/leases/revoke-prefix/${path}`, { sync: false });
  await session.lost;
});

test('keeps its account if the lookup with a new token fails', async () => {
  const { expectOpenSession } = await restoreUnderRelay({
    fault: ({ path, hasFirstToken }) => (path === lookupPath && !hasFirstToken ? 503 : undefined),
  });
  await expectOpenSession();
});

test('keeps its account if its first request for another fails', async () => {
  // The client sends each request twice.
  let failures = 2;
  const { expectOpenSession } = await restoreUnderRelay({
    fault: ({ path }) => (path.includes('/creds/') && failures-- > 0 ? 503 : undefined),
  });
  await expectOpenSession();
});

test('closes its account if no answer says that the cluster is paused', async () => {
  const { session } = await restoreUnderRelay({ fault: ({ path }) => (path.includes('/creds/') ? 503 : undefined) });
  await session.lost;
});

test('keeps its account while its logins fail, and closes it when its credential is denied', async () => {
  const { login, proxy, session, expectOpenSession } = await restoreUnderRelay({});
  await expectOpenSession();
  for (const status of [503, 429]) {
    proxy.fault = ({ path }) => (path.endsWith('/login') ? status : undefined);
    await expectOpenSession();
  }
  // An agent can deny a JWT-SVID, so that no login is sent.
  const denial = new RequestError({ kind: 'refused', code: 'denied', message: 'permission denied' });
  Object.assign(login, { secretId: () => Promise.reject(denial) });
  await session.lost;
});

test('closes its account if its token is refused, and it cannot log in for most of a minute', async () => {
  const { login, clock, session, expectOpenSession } = await restoreUnderRelay({});
  await expectOpenSession();
  Object.assign(login, { secretId: () => Promise.reject(new Error('the agent is stopped')) });
  await expectOpenSession();
  clock.aheadMs = 45_000;
  await session.lost;
});
