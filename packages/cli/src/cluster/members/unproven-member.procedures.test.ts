// The second rule of "Joining the cluster" in SECURITY.md, in a cluster that is sealed with key shares.
import { once } from 'node:events';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { decodeJoinToken } from '@lockstep/server/features/cluster/members/join-token';
import { bootstrapCluster } from '@lockstep/server/node/bootstrap/bootstrap-cluster';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { buildAdmitRequest, generateJoiningNode } from '@lockstep/test/support/joining-node.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const cluster = await TestCluster.create({
  nodes: 0,
  settings: { seal: { type: 'shamir' } },
  init: { secret_shares: 1, secret_threshold: 1 },
});
let first: TestNode;

beforeAll(async () => {
  first = await cluster.createNode('node-1');
  await bootstrapCluster(first.configFile, { nowMs: Date.now(), isDryRun: false });
  await first.open();
  await first.waitUntilResponding();
  await cluster.initialize();
  await unseal(first);
  await first.data('POST', 'sys/storage/raft/autopilot/configuration', { server_stabilization_time: '1s' });
});
afterAll(() => cluster.close());

async function unseal(node: TestNode): Promise<void> {
  await node.data('PUT', 'sys/unseal', { key: Object(cluster.initResponse['keys'])[0] });
  await node.waitUntilServing();
}

async function invite(): Promise<string> {
  return String((await first.data('POST', 'sys/cluster/invite', {}))['token']);
}

describe('a member that has only a join token', () => {
  const server = createServer();
  /** The headers of each request that the member has received, as JSON. */
  const received: string[] = [];
  let address: string;

  beforeAll(async () => {
    server.on('request', (request, response) => {
      received.push(JSON.stringify(request.headers));
      response.writeHead(403).end('{"errors":["permission denied"]}');
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    address = `https://127.0.0.1:${Object(server.address()).port}`;
    // No member has a lower ID.
    const joining = { ...(await generateJoiningNode(1)), name: 'intruder', apiAddress: address };
    const { certificate } = await first.data('POST', 'sys/cluster/admit', buildAdmitRequest(await invite(), joining));
    server.setSecureContext({ cert: String(certificate), key: joining.keyPem });
  });

  afterAll(async () => {
    server.closeAllConnections();
    server.close();
    await first.data('POST', 'sys/cluster/remove', { node: 'intruder' });
  });

  /** Runs the CLI against the first node, and returns whether the member has received the token. */
  async function receivesToken(token: string, args: readonly string[]): Promise<boolean> {
    received.length = 0;
    const environment = { LOCKSTEP_ADDR: first.http, LOCKSTEP_CACERT: first.caFile, LOCKSTEP_TOKEN: token };
    await runCli(args, createTerminal(cluster.directory, environment));
    expect(received).not.toEqual([]);
    return received.some((headers) => headers.includes(token));
  }

  test('is in no invitation', async () => {
    for (const type of ['userpass', 'approle']) await first.data('POST', `sys/auth/${type}`, { type });
    expect(decodeJoinToken(await invite()).addresses).toEqual([first.http]);
    for (const path of ['sys/users/ann/invite', 'sys/hosts/groups/web/invite']) {
      const { members } = await first.data('POST', path, path.includes('hosts') ? { name: 'web-1' } : {});
      expect(members).toEqual([{ address: first.http, region: '' }]);
    }
  });

  test('does not become the default issuer of identity tokens', async () => {
    const { issuer } = await first.data('GET', 'identity/oidc/.well-known/openid-configuration');
    expect(issuer).toBe(`${first.http}/v1/identity/oidc`);
  });

  test('receives no token from debug, unless the operator names its address', async () => {
    const debug = (file: string): readonly string[] => ['debug', `--output=${join(cluster.directory, file)}`];
    expect(await receivesToken(first.rootToken, debug('listed.tar.gz'))).toBe(false);
    expect(await receivesToken(first.rootToken, [...debug('named.tar.gz'), `--node=${address}`])).toBe(true);
  });

  test('receives no token when doctor probes each member', async () => {
    const policy = `path "*" { capabilities = ["read", "list"] } path "sys/diagnostics" { capabilities = ["deny"] }`;
    await first.data('PUT', 'sys/policies/acl/no-diagnostics', { policy });
    const { auth } = await first.data('POST', 'auth/token/create', { policies: ['no-diagnostics'] });
    expect(await receivesToken(Object(auth).client_token, ['doctor'])).toBe(false);
  });
});

test('a sealed learner becomes a voter once it is unsealed, and then votes while it is sealed', async () => {
  const second = await cluster.createNode('node-2');
  await second.startWithToken(await invite());
  const readSecond = async (): Promise<{ readonly [name: string]: unknown }> => {
    const { members } = await first.data('GET', 'sys/cluster/members');
    return Object(members).find(({ name }: TestNode) => name === second.name) ?? {};
  };
  await expect.poll(readSecond).toMatchObject({ is_caught_up: true, unhealthy_reason: 'it is sealed' });

  const refused = await first.call('POST', 'sys/cluster/promote', { body: { node: second.name } });
  expect([refused.status, refused.text]).toEqual([400, expect.stringContaining("has not proven the cluster's keys")]);
  expect(await readSecond()).toMatchObject({ role: 'learner', keys_proven: false });

  await unseal(second);
  await expect.poll(readSecond).toMatchObject({ role: 'voter', keys_proven: true });
  expect(decodeJoinToken(await invite()).addresses).toContain(second.http);

  await second.data('PUT', 'sys/seal');
  await first.data('POST', 'cubbyhole/needs-both-voters', { written: true });
});
