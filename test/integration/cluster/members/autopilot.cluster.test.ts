import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { callClusterRpc } from '../../../support/cluster/cluster-rpc.ts';

// Tests autopilot and its status API against node processes. Dead server cleanup is tested in `core`, because it would
// take a minute here.
const cluster = await TestCluster.create({ nodes: 0 });
const configuration = 'sys/storage/raft/autopilot/configuration';
const state = 'sys/storage/raft/autopilot/state';
let first: TestNode;
let second: TestNode;
let third: TestNode;

beforeAll(async () => {
  first = await cluster.bootstrap('node-1');
  second = await cluster.createNode('node-2');
  third = await cluster.createNode('node-3');
});
afterAll(() => cluster.close());

interface Server {
  readonly id: string;
  readonly name: string;
  readonly healthy: boolean;
  readonly unhealthy_reason: string;
  readonly stable_since: string;
  readonly status: string;
  readonly [name: string]: unknown;
}

async function listServers(node: TestNode): Promise<readonly Server[]> {
  const { servers } = await node.data('GET', state);
  return Object.values(servers as { readonly [id: string]: Server });
}

async function readAutopilotAuditLines(node: TestNode): Promise<readonly string[]> {
  const lines = readFileSync(join(node.folder, 'audit.log'), 'utf8').trim().split('\n');
  return lines.filter((line) => line.includes('"display_name":"autopilot"'));
}

async function readMetric(node: TestNode, name: string): Promise<string | undefined> {
  const { text } = await node.call('GET', 'sys/metrics');
  return new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1];
}

describe('settings', () => {
  test("default to Vault's values over HTTP and gRPC", async () => {
    const defaults = {
      cleanup_dead_servers: false,
      dead_server_last_contact_threshold: '24h0m0s',
      last_contact_threshold: '10s',
      min_quorum: 0,
      server_stabilization_time: '10s',
    };
    expect(await first.data('GET', configuration)).toEqual({ ...defaults, max_trailing_logs: 1000 });
    expect(await callClusterRpc(first, 'AutopilotConfiguration', {})).toMatchObject(defaults);
  });

  test('reject invalid values and name the field', async () => {
    const refused = await first.call('POST', configuration, { body: { cleanup_dead_servers: true } });
    expect([refused.status, refused.text]).toEqual([
      400,
      expect.stringContaining('min_quorum must be at least 3 when cleanup_dead_servers is set'),
    ]);
    await expect(callClusterRpc(first, 'ConfigureAutopilot', { last_contact_threshold: '10ms' })).rejects.toThrow(
      'last_contact_threshold must be at least 1s',
    );
  });

  test('can be changed by `operator raft autopilot set-config` and over gRPC', async () => {
    await callClusterRpc(first, 'ConfigureAutopilot', { server_stabilization_time: '2s' });
    const sent = { last_contact_threshold: '20s', max_trailing_logs: 500, min_quorum: 1 };
    expect((await first.call('PUT', configuration, { body: sent })).status).toBe(204);
    expect(await first.data('GET', configuration)).toMatchObject({ ...sent, server_stabilization_time: '2s' });
  });
});

describe('a node that joined', () => {
  test('is promoted automatically after the stabilization time, with audit lines and a metric', async () => {
    await second.joinThrough(first);
    await first.until('node-2 votes', async (node) => (await node.listMembers()).includes('node-2 voter'));
    await first.until('it is audited', async (node) => (await readAutopilotAuditLines(node)).length === 2);
    const [request, response] = (await readAutopilotAuditLines(first)).map((line) => JSON.parse(line));
    expect(request).toMatchObject({
      type: 'request',
      auth: { display_name: 'autopilot' },
      request: { operation: 'update', path: 'sys/cluster/promote', mount_point: 'sys/' },
    });
    expect(response).toMatchObject({ type: 'response', request: { id: request.request.id } });
    expect(request.request.data.if_membership_index).toMatch(/^hmac-sha256:/);
    expect(response.response.data.membership_index).toBeGreaterThan(0);
    expect(first.logged).toMatch(
      /"autopilot-step".*node \d+ has been healthy for \d+ ms and is eligible for promotion/,
    );
    expect(await readMetric(first, 'lockstep_autopilot_promotions_total')).toBe('1');
  });

  test('is never promoted if it was invited as a non-voter', async () => {
    const { token } = await first.data('POST', 'sys/cluster/invite', { non_voter: true });
    await third.startWithToken(String(token));
    await third.waitUntilServing();
    await first.until('node-3 is healthy for longer than the stabilization time', async (node) => {
      const since = (await listServers(node)).find(({ name }) => name === 'node-3')?.stable_since ?? '';
      return Date.parse(since) > 0 && Date.now() - Date.parse(since) > 5_000;
    });
    expect(await first.listMembers()).toEqual(['node-1 voter', 'node-2 voter', 'node-3 learner']);
  });
});

describe('autopilot state', () => {
  test("is returned by every node in Vault's format", async () => {
    const all = { voters: 2, non_voters: 1 };
    for (const node of [first, second, third]) {
      const { servers, voters, non_voters, leader, ...summary } = await node.data('GET', state);
      expect(summary).toEqual({ healthy: true, failure_tolerance: 0, paused_reason: '' });
      expect([voters, non_voters].map((ids) => (Array.isArray(ids) ? ids.length : 0))).toEqual(Object.values(all));
      const [one] = Object.entries(servers as { [id: string]: Server }).filter(([id]) => id === leader);
      expect(one?.[1]).toMatchObject({
        id: leader,
        name: 'node-1',
        address: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
        node_status: 'alive',
        node_type: 'voter',
        status: 'leader',
        last_contact: '0s',
        healthy: true,
        unhealthy_reason: '',
      });
    }
    expect(await callClusterRpc(third, 'AutopilotState', {})).toMatchObject({ healthy: true, failure_tolerance: 0 });
  });

  test("reports an unhealthy node, as do the leader's metrics", async () => {
    await first.data('POST', configuration, { last_contact_threshold: '1s' });
    await third.process.kill();
    await first.until('node-3 is reported unhealthy', async (node) =>
      (await listServers(node)).some(({ name, healthy }) => name === 'node-3' && !healthy),
    );
    const found = (await listServers(second)).find(({ name }) => name === 'node-3');
    expect(found).toMatchObject({ healthy: false, stable_since: '0001-01-01T00:00:00Z', status: 'non-voter' });
    expect(found?.unhealthy_reason).toMatch(/^last contact was \d+ ms ago; the limit is 1000 ms$/);
    expect(await first.data('GET', state)).toMatchObject({ healthy: false, failure_tolerance: 0 });
    await first.until(
      'the metric is updated',
      async (node) => (await readMetric(node, 'vault_autopilot_healthy')) === '0',
    );
    expect(await readMetric(second, 'vault_autopilot_healthy')).toBe('Nan');
  });
});
