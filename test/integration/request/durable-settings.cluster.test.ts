import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';

// Checks on three real nodes that security settings are durable. The tests depend on their order.
let cluster: TestCluster;
let before: object;

const settings: readonly (readonly [path: string, body: object])[] = [
  ['sys/policies/acl/reader', { policy: 'path "secret/data/*" { capabilities = ["read"] }' }],
  ['sys/policies/password/long', { policy: 'length = 32\nrule "charset" { charset = "abcdef0123456789" }' }],
  ['sys/auth/people', { type: 'userpass' }],
  [
    'sys/auth/people/tune',
    { user_lockout_config: { lockout_threshold: 3, lockout_duration: '1h' }, max_lease_ttl: '2h' },
  ],
  ['auth/people/users/ada', { password: 'correct horse', token_policies: 'reader' }],
  ['sys/quotas/rate-limit/people', { rate: 1000, path: 'auth/people/' }],
  ['sys/quotas/lease-count/all', { max_leases: 1000 }],
  ['sys/quotas/config', { rate_limit_exempt_paths: ['sys/health'] }],
  ['sys/rotate/config', { interval: '2160h', max_operations: 2_000_000 }],
  ['sys/config/auditing/request-headers/x-ticket', { hmac: true }],
  ['sys/storage/raft/autopilot/configuration', { cleanup_dead_servers: true, min_quorum: 3 }],
  ['sys/mounts/secret/tune', { max_lease_ttl: '3h' }],
];

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasKv: true });
  const leader = await cluster.waitForLeader();
  for (const [path, body] of settings) {
    const { status, text } = await leader.call('POST', path, { body: { ...body } });
    expect([path, status < 300 ? '' : text]).toEqual([path, '']);
  }
  before = await readSettings(leader);
});

afterAll(() => cluster.close());

async function readSettings(node: TestNode): Promise<object> {
  const read: { [path: string]: unknown } = {};
  for (const [path] of settings) {
    const { status, body } = await node.call('GET', path);
    expect([path, status]).toEqual([path, 200]);
    read[path] = body['data'];
  }
  return read;
}

/**
 * Logs in correctly, fails three times, then tries the correct password again, rotating over the nodes. Returns the
 * statuses.
 */
async function triggerLockout(name: string): Promise<readonly number[]> {
  await (await cluster.waitForLeader()).call('POST', `auth/people/users/${name}`, {
    body: { password: 'correct horse' },
  });
  const statuses: number[] = [];
  for (const [index, password] of ['correct horse', 'a', 'b', 'c', 'correct horse'].entries()) {
    const node = cluster.nodes[index % cluster.nodes.length] ?? expect.unreachable();
    statuses.push((await node.call('POST', `auth/people/login/${name}`, { body: { password } })).status);
  }
  return statuses;
}

test('security settings survive a step-down requested at a follower', async () => {
  const first = await cluster.waitForLeader();
  const follower = cluster.nodes.find(({ name }) => name !== first.name) ?? expect.unreachable();
  expect((await follower.call('PUT', 'sys/step-down')).status).toBe(204);
  const next = await waitUntil(async () => {
    const leader = await cluster.findLeader();
    return leader === undefined || leader.name === first.name ? undefined : leader;
  });
  expect(await readSettings(next)).toEqual(before);
  expect(await triggerLockout('bob')).toEqual([200, 400, 400, 400, 400]);
});

test('security settings survive a crash of all nodes', async () => {
  await Promise.all(cluster.nodes.map(({ process }) => process.kill()));
  await cluster.open();
  for (const node of cluster.nodes) await node.waitUntilReady();
  for (const node of cluster.nodes) expect(await readSettings(node)).toEqual(before);
  expect(await triggerLockout('eve')).toEqual([200, 400, 400, 400, 400]);
});
