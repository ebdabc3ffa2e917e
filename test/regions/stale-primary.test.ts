import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { type Agent, startAgent } from '@lockstep/agent/daemon/agent';
import { type Client, type ClientOptions, EpochTracker, openClient, openHttpClient } from '@lockstep/client';
import { parseAddress } from '@lockstep/client/addresses';
import { subscribeToEvents } from '@lockstep/client/http-events';
import { openHttpNodeConnectionPool } from '@lockstep/client/http-exchange';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { RegionCluster } from './region-cluster.fixture.ts';

// `west` is promoted while `east` keeps serving behind a broken link. The tests share state and run in order.
let cluster: RegionCluster;

const caLifetimeSeconds = 20;
const spiffe = {
  trust_domain: 'example.org',
  key_lifetime: caLifetimeSeconds / 2,
  bundle_refresh_hint: '1s',
  jwt_signing_algorithm: 'ES256',
};
const caWrites = {
  'sys/mounts/pki': { type: 'pki' },
  'sys/mounts/standalone': { type: 'spiffe' },
  'sys/mounts/child': { type: 'spiffe' },
  'pki/root/generate/internal': { common_name: 'Root', key_type: 'ec', ttl: '240h' },
  'pki/delegations/child': { mount: 'child', common_name: 'Workloads', max_ttl: caLifetimeSeconds },
  'standalone/config': spiffe,
  'child/config': { ...spiffe, parent: 'pki' },
  'standalone/role/web': { template: '/web', ttl: '2s' },
  'child/role/web': { template: '/web', ttl: '2s' },
};

const getOptions = (name: string, listener: 'address' | 'grpcAddress'): ClientOptions => ({
  addresses: [cluster.getNode(name)[listener]],
  caFile: cluster.caFile,
  token: cluster.token,
  attemptsMax: 2,
  learnMembers: false,
});

function closeLater<Opened extends Client>(client: Opened): Opened {
  onTestFinished(client.close);
  return client;
}

const write = (region: string, path: string, word = ''): Promise<unknown> =>
  requestOrThrow(cluster.openClient(region, { fallbackAddresses: [] }), ['write', path, { data: { word } }]);

beforeAll(async () => {
  cluster = await RegionCluster.start({ sizes: { east: 1, west: 2 } });
  const policy = `path "*" {
    capabilities = ["create", "read", "update", "delete", "list", "sudo", "subscribe"]
    subscribe_event_types = ["*"]
  }`;
  await requestOrThrow(cluster.openClient('east'), ['write', 'sys/policies/acl/admin', { policy }]);
  for (const [path, data] of Object.entries(caWrites))
    await requestOrThrow(cluster.openClient('east'), ['write', path, data]);
  await write('west', 'secret/data/app', 'leaked');
  cluster.network.cut(['peer']);
  const expiredMs = Date.now() + 1_000 * caLifetimeSeconds;
  await cluster.waitUntil("the standby's SPIFFE CAs to expire", () => Date.now() > expiredMs);
  await cluster.run('lockstep region promote -f /etc/lockstep/cluster.yaml -yes-primary-is-stopped');
  for (const node of cluster.listNodes('west'))
    await cluster.waitUntil(
      `${node.name} to serve`,
      async () => (await cluster.tryRead(node, 'sys/mounts')) !== undefined,
    );
  await write('west', 'secret/data/app', 'replaced');
});

afterAll(() => cluster[Symbol.asyncDispose]());

test.each(['standalone', 'child'])(
  'the promoted region replaces a %s CA whose rotation it has missed',
  async (mount) => {
    const client = cluster.openClient('west', { fallbackAddresses: [] });
    const mint = (): Promise<unknown> => client.request('write', `${mount}/role/web/mintjwt`, { audience: 'api' });
    await expect.poll(mint).toMatchObject({ kind: 'applied' });
    // The events of further rotations would reach the subscriptions below.
    for (const region of ['east', 'west'])
      await requestOrThrow(cluster.openClient(region, { fallbackAddresses: [] }), ['delete', `sys/mounts/${mount}`]);
  },
);

test.each([
  { listener: 'address', open: openHttpClient, path: 'secret/data/app' },
  { listener: 'address', open: openHttpClient, path: 'secret/data/missing' },
  { listener: 'grpcAddress', open: openClient, path: 'secret/data/app' },
  { listener: 'grpcAddress', open: openClient, path: 'secret/data/missing' },
] as const)(
  'the old primary refuses a client that has read $path at the new $listener',
  async ({ listener, open, path }) => {
    const epochs = new EpochTracker({ saved: 'another-cluster:5' });
    const connect = (name: string): Client => closeLater(open({ ...getOptions(name, listener), epochs }));
    expect(await connect('east-1').request('read', 'secret/data/app')).toMatchObject({ kind: 'applied' });
    await connect('west-1').request('read', path);
    const refusal = { kind: 'refused', code: 'unavailable', message: expect.stringContaining('earlier epoch') };
    expect(await connect('east-1').request('read', 'secret/data/app')).toMatchObject(refusal);
    expect(await connect('east-1').request('write', 'secret/data/lost', { data: { a: 'b' } })).toMatchObject(refusal);
    expect(await cluster.openClient('east').request('read', 'secret/data/lost')).toMatchObject({ code: 'not-found' });
  },
);

test('subscriptions deliver no event of the old primary once the client has seen the promotion', async () => {
  const epochs = new EpochTracker();
  const { signal } = new AbortController();
  const node = openHttpNodeConnectionPool(parseAddress(cluster.getNode('east-1').address, 0), {
    ca: readFileSync(cluster.caFile, 'utf8'),
  });
  const request = { target: '/v1/sys/events/subscribe/*?json=true', headers: { 'X-Vault-Token': cluster.token } };
  const opened = Promise.withResolvers<void>();
  const listeners = { epochs, signal, onOpen: opened.resolve, onEvent: () => expect.unreachable() };
  const socket = subscribeToEvents(node, request, listeners);
  const fallbackAddresses = [cluster.getNode('west-1').grpcAddress];
  const client = closeLater(openClient({ ...getOptions('east-1', 'grpcAddress'), fallbackAddresses, epochs }));
  const stream = client.event.subscribe({ event_types: '*' })[Symbol.asyncIterator]();
  await Promise.all([opened.promise, stream.next()]);
  await cluster.openClient('west', { epochs }).request('read', 'sys/mounts');
  const [ended] = await Promise.all([socket, write('east', 'secret/data/event')]);
  expect(ended).toMatchObject({ kind: 'ended' });
  expect(await subscribeToEvents(node, request, listeners)).toMatchObject({ status: 503 });
  // The stream resumes in the west with a position, unless the promotion has lost that position.
  expect(JSON.stringify(await stream.next().catch(String))).toMatch(/"position":"[^"]+"}|lost in a forced recovery/);
});

test('an agent does not return to the old primary after a restart or a reboot', async () => {
  const locate = (name: string): string => join(cluster.folder, name);
  const read = (): string => (existsSync(locate('run/web/app')) ? readFileSync(locate('run/web/app'), 'utf8') : '');
  const workloads = { web: { files: { app: { from: 'secret/app', format: 'env' } } } };
  const login = { method: 'token', token_file: 'token' };
  writeFileSync(locate('token'), cluster.token, { mode: 0o600 });
  writeFileSync(locate('agent.yaml'), JSON.stringify({ directory: 'run', login, workloads }));
  mkdirSync(locate('persistent'));
  const runUntil = async (names: readonly string[], condition: (agent: Agent) => boolean): Promise<void> => {
    const addresses = names.map((name) => cluster.getNode(name).address);
    const agent = await startAgent(readAgentConfig(locate('agent.yaml')), {
      connection: { addresses, caFile: cluster.caFile, attemptsMax: 2 },
      epochDirectories: [locate('persistent')],
      now: Date.now,
      log: (...line) => cluster.addLine(`agent ${JSON.stringify(line)}`),
    });
    onTestFinished(() => agent.stop());
    await cluster.waitUntil('the agent', () => condition(agent) || read().includes('leaked'));
    await agent.stop();
    expect(read()).toContain('replaced');
  };
  await runUntil(['west-1'], () => read() !== '');
  await runUntil(['east-1'], (agent) => JSON.stringify(agent.status()).includes('earlier epoch'));
  rmSync(locate('run'), { recursive: true });
  await runUntil(['east-1', 'west-1'], () => read() !== '');
});

test.each([
  ['west-1', 'it is in epoch 0, and this node in epoch 1'],
  ['east-1', 'it is in epoch 1, and this node in epoch 0'],
])('region status and doctor on %s name the second leader', async (name, epochs) => {
  for (const command of ['lockstep region status 2>&1', 'lockstep doctor || true'])
    expect(await cluster.run(command, cluster.getNode(name))).toContain(`is a second leader: ${epochs}`);
});

test('a sealed member with a new key fences the old primary, after both sides have rotated their keys', async () => {
  for (const region of ['east', 'west']) await write(region, 'sys/rotate');
  const west = cluster.listNodes('west');
  const member = west.find(({ name }) => existsSync(join(cluster.folder, name, 'set-aside'))) ?? expect.unreachable();
  await Promise.all(west.map((node) => node.stop('SIGKILL')));
  cluster.network.isolate('east-kms', 'west-kms');
  member.start();
  await cluster.waitUntil(
    'the sealed member',
    async () => (await cluster.tryRead(member, 'sys/health'))?.['sealed'] === true,
  );
  cluster.network.cut([]);
  const east = cluster.getNode('east-1');
  await cluster.waitUntil('the old primary to be fenced', async () => {
    return (await cluster.tryRead(east, 'sys/health'))?.['membership_status'] === 'excluded';
  });
  const client = closeLater(openHttpClient(getOptions('east-1', 'address')));
  expect(await client.request('write', 'secret/data/app', { data: {} })).toMatchObject({
    kind: 'refused',
    message: expect.stringContaining('forcibly recovered'),
  });
});
