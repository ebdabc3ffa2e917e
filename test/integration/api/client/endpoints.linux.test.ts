import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test, type TestContext } from 'vitest';
import { openAgentContext } from '@lockstep/agent/workload/context';
import { readSavedMembers } from '@lockstep/agent/workload/saved-cluster';
import { openClient, openHttpClient } from '@lockstep/client';
import { startTestNode, TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';

const protocols = ['http', 'grpc'] as const;
const openers = { http: openHttpClient, grpc: openClient };
const { lookup } = dns;
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true, hasKv: true });
  // The node's certificate has this name, but not the second address.
  const ips = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  dns.lookup = new Proxy(lookup, {
    apply: (original, self, args) =>
      args[0] === 'localhost' && args[1].all === true ? args[2](null, ips) : Reflect.apply(original, self, args),
  });
});

afterAll(async () => {
  dns.lookup = lookup;
  await node.close();
});

/** Forwards connections to a listener of the node. After `freeze`, it behaves like a stopped process. */
async function forward({ onTestFinished }: TestContext, target: string, host = '127.0.0.1', port = 0) {
  const sockets: Socket[] = [];
  let isFrozen = false;
  const server = createServer((socket) => {
    const upstream = connect(Number(target.split(':').at(-1)), '127.0.0.1');
    for (const one of [socket, upstream]) sockets.push(one.on('error', () => socket.destroy()));
    if (!isFrozen) socket.pipe(upstream).pipe(socket);
  });
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const freeze = (): void => {
    isFrozen = true;
    for (const socket of sockets) socket.unpipe();
  };
  return { port: (server.address() as AddressInfo).port, freeze };
}

/** Opens an agent's connections, and subscribes to the changes of one secret. */
async function openAgent(context: TestContext, member: TestNode, addresses: readonly string[], onChange: () => void) {
  const connection = { addresses, caFile: member.caFile };
  const agent = openAgentContext({
    connection,
    epochDirectories: [member.folder],
    now: Date.now,
    log: () => undefined,
  });
  const session = { getToken: async () => member.rootToken, getTokenSignal: () => context.signal };
  const unwatch = agent.changes.getWatcher(session)('secret/data/watched', onChange);
  const close = (): void => {
    unwatch();
    agent.client.close();
  };
  context.onTestFinished(close);
  await waitUntil(() => agent.changes.connectedCount === 1);
  return close;
}

test.concurrent.for(protocols)(
  'moves a %s write from a stopped node to another IP address of its name',
  async (protocol, context) => {
    const first = await forward(context, node[protocol]);
    await forward(context, node[protocol], '127.0.0.2', first.port);
    const { caFile, rootToken: token } = node;
    const client = openers[protocol]({ addresses: [`localhost:${first.port}`], caFile, token, learnMembers: false });
    context.onTestFinished(client.close);
    const write = () =>
      client.request('write', `secret/data/${protocol}`, { data: {} }, { deadlineMs: shortWaitTimeoutMs });
    expect(await write()).toMatchObject({ data: { version: 1 } });
    first.freeze();
    expect(await write()).toMatchObject({ data: { version: 2 } });
  },
);

test.concurrent('an agent learns of a change while its node is stopped', async (context) => {
  const first = await forward(context, node.http);
  let hasChanged = false;
  await openAgent(context, node, [`127.0.0.1:${first.port}`, node.http], () => (hasChanged = true));
  first.freeze();
  await node.data('POST', 'secret/data/watched', { data: {} });
  await context.expect.poll(() => hasChanged, { timeout: shortWaitTimeoutMs }).toBe(true);
});

test.concurrent('clients and a restarted agent continue after their only configured node is removed', async (context) => {
  await using cluster = await TestCluster.start({ nodes: 3, isInProcess: true, hasTls: true, hasKv: true });
  const survivor = await cluster.waitForLeader();
  const [old = expect.unreachable(), third = expect.unreachable()] = cluster.nodes.filter((one) => one !== survivor);
  const remove = async (member: TestNode): Promise<void> => {
    await survivor.until('the removal', () => survivor.data('POST', 'sys/cluster/remove', { node: member.name }));
    await member.stop();
  };
  const saved = { http: '', grpc: '' };
  const clients = protocols.map((protocol) => {
    const memberStore = { saved: '', onChange: (text: string) => (saved[protocol] = text) };
    const client = openers[protocol]({
      addresses: [old[protocol]],
      caFile: old.caFile,
      token: old.rootToken,
      memberStore,
    });
    context.onTestFinished(client.close);
    return client;
  });
  const sendAll = (operation: 'read' | 'write', path: string) =>
    Promise.all(
      clients.map((client) =>
        client.request(
          operation,
          path,
          operation === 'write' ? { data: {} } : {},
          operation === 'read' ? { deadlineMs: 500 } : {},
        ),
      ),
    );
  const stopAgent = await openAgent(context, old, [old.http], () => undefined);
  await sendAll('write', 'secret/data/a');
  await waitUntil(() =>
    [saved.http, saved.grpc, readSavedMembers(old.folder)].every((text) => text.includes(third.http)),
  );
  await remove(third);
  // The agent sends no request, so only its subscription can report the change.
  await waitUntil(() => !readSavedMembers(old.folder).includes(third.http));
  stopAgent();
  await remove(old);
  expect(await sendAll('write', 'secret/data/a')).toMatchObject([
    { address: survivor.http },
    { address: survivor.grpc },
  ]);
  expect(await sendAll('read', 'sys/seal-status')).toMatchObject([{ subcode: 'not-sent' }, { subcode: 'not-sent' }]);
  await openAgent(context, old, [old.http], () => undefined);
});

test.concurrent("a node reports which members have proven the cluster's keys", async () => {
  await using cluster = await TestCluster.create({ nodes: 3, isInProcess: true });
  await Promise.all(cluster.nodes.slice(0, 2).map((member) => member.open()));
  await cluster.initialize();
  const read = async () => (await cluster.first.call('GET', 'sys/health?members=true')).body['members'];
  // The list is ordered by node ID, which differs in each cluster.
  const expected = cluster.nodes.map(({ http }, index) =>
    expect.objectContaining({ api_address: http, keys_proven: index < 2 }),
  );
  await waitUntil(async () => JSON.stringify(await read()).match(/true/g)?.length === 2);
  expect(await read()).toEqual(expect.arrayContaining(expected));
});
