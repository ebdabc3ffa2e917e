import { version } from '@lockstep/server/version';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('POST', 'secret/data/a', { body: { data: { a: 1 } } });
  await node.call('GET', 'secret/data/none');
  await node.call('POST', 'sys/mounts/pki', { body: { type: 'pki' } });
});
afterAll(() => node.close());

async function scrape(token = node.metricsToken): Promise<string> {
  const response = await node.call('GET', 'sys/metrics?format=prometheus', { token });
  expect(response.status).toBe(200);
  return response.text;
}

function getMetricValue(text: string, name: string): number {
  const found = new RegExp(`^${name.replace(/[{}+]/g, '\\$&')} ([-+.e0-9]+)$`, 'm').exec(text);
  return found === null ? Number.NaN : Number(found[1]);
}

describe('invalid requests', () => {
  test('rejects a missing, unknown or unauthorized token', async () => {
    const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
    const narrow = (body['auth'] as { readonly client_token: string }).client_token;
    for (const token of ['', 'hvs.unknown', `${node.metricsToken}x`, narrow])
      expect([token, (await node.call('GET', 'sys/metrics', { token })).status]).toEqual([token, 403]);
  });

  test('rejects an unknown format and lists the valid ones', async () => {
    const response = await node.call('GET', 'sys/metrics?format=xml');
    expect([response.status, response.text]).toEqual([400, '{"errors":["format must be one of prometheus, json"]}']);
  });
});

describe('reports', () => {
  test.each([
    'lockstep_raft_committed_entries_total',
    'lockstep_raft_commit_index',
    'lockstep_raft_elections_total',
    'lockstep_raft_is_leader',
    'lockstep_log_syncs_total',
    'lockstep_log_sync_seconds_count',
    'lockstep_log_sync_seconds_sum',
    'lockstep_requests_total{operation="write",transport="http",code="ok"}',
    'lockstep_requests_total{operation="read",transport="http",code="not-found"}',
    'lockstep_request_seconds_count{operation="write"}',
    'lockstep_unsealed',
    `lockstep_build_info{version="${version}"}`,
    'vault_core_unsealed',
    'vault_core_active',
    'vault_core_handle_request_count',
    'vault_core_handle_request{quantile="0.99"}',
    'vault_runtime_alloc_bytes',
    'vault_runtime_sys_bytes',
    'vault_raft_state_leader',
    'vault_raft_peers',
    'vault_raft_storage_stats_term',
    'vault_raft_apply',
    'vault_raft_commitTime{quantile="0.99"}',
    'vault_raft_commitTime_sum',
    'vault_barrier_get_sum',
    'vault_barrier_put_count',
    'vault_core_response_status_code{code="200",type="2xx"}',
    'vault_core_response_status_code{code="404",type="4xx"}',
    'vault_raft_storage_stats_commit_index',
    'vault_raft_storage_stats_applied_index',
  ])('a positive %s', async (name) => {
    expect(getMetricValue(await scrape(), name)).toBeGreaterThan(0);
  });

  test.each([
    'lockstep_requests_in_flight',
    'lockstep_raft_proposals_waiting',
    'lockstep_writes_waiting',
    'lockstep_state_pending_bytes',
    'lockstep_audit_queue',
    'lockstep_offload_queue',
    'lockstep_audit_sink_failures_total',
    'lockstep_swept_keys_total',
    'vault_raft_storage_stats_fsm_pending',
    'vault_audit_log_request_failure',
    'vault_audit_log_response_failure',
    'vault_core_leadership_lost_count',
    'vault_barrier_delete_count',
    'vault_barrier_list_count',
  ])('%s', async (name) => {
    expect(getMetricValue(await scrape(), name)).toBeGreaterThanOrEqual(0);
  });

  test('logins, checks of tokens and audit lines, including refused requests', async () => {
    await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });
    await node.data('POST', 'auth/userpass/users/ann', { password: 'right' });
    const before = await scrape();
    for (const password of ['right', 'wrong'])
      await node.call('POST', 'auth/userpass/login/ann', { token: '', body: { password } });
    for (const token of [node.rootToken, node.rootToken, 'hvs.unknown'])
      await node.call('GET', 'secret/data/a', { token });
    const after = await scrape();
    const getIncrease = (name: string): number =>
      getMetricValue(after, `vault_${name}`) - getMetricValue(before, `vault_${name}`);
    expect(getIncrease('core_handle_login_request_count')).toBe(2);
    expect(getIncrease('core_handle_login_request_sum')).toBeGreaterThan(0);
    expect(['core_check_token_count', 'core_fetch_acl_and_token_count', 'token_lookup_count'].map(getIncrease)).toEqual(
      [3, 3, 3],
    );
    expect(['audit_log_request_count', 'audit_log_response_count'].map(getIncrease)).toEqual([4, 5]);
  });

  test('every commit and fsync', async () => {
    const before = await scrape();
    for (let n = 0; n < 5; n++) await node.call('POST', 'secret/data/a', { body: { data: { n } } });
    const after = await scrape();
    const getIncrease = (name: string): number => getMetricValue(after, name) - getMetricValue(before, name);
    expect(getIncrease('lockstep_raft_committed_entries_total')).toBeGreaterThanOrEqual(5);
    expect(getIncrease('lockstep_log_sync_seconds_count')).toBe(getIncrease('lockstep_log_syncs_total'));
    expect(getIncrease('lockstep_log_sync_seconds_bucket{le="+Inf"}')).toBe(getIncrease('lockstep_log_syncs_total'));
    expect(getIncrease('lockstep_requests_total{operation="write",transport="http",code="ok"}')).toBe(5);
    expect(getIncrease('vault_raft_commitTime_count')).toBeGreaterThanOrEqual(5);
    expect(after).toContain('# TYPE vault_raft_commitTime summary');
  });

  test('reads of the state at every scrape, and the health of each member', async () => {
    const before = await scrape();
    const after = await scrape();
    const name = 'vault_barrier_get_count';
    expect(getMetricValue(after, name)).toBeGreaterThan(getMetricValue(before, name));
    expect(after).toMatch(/^vault_autopilot_node_healthy\{node_id="[^"]+"\} 1$/m);
    expect(after).toMatch(/^vault_raft_storage_follower_last_heartbeat_ms\{peer_id="[^"]+"\} \d+$/m);
  });
});

test('counts tokens and entities across pages of keys, and omits them while sealed', async () => {
  const own = await startTestNode();
  try {
    for (let batch = 0; batch < 20; batch++)
      await Promise.all(Array.from({ length: 50 }, () => own.call('POST', 'auth/token/create-orphan', { body: {} })));
    await own.call('POST', 'identity/entity', { body: { name: 'ann' } });
    await own.call('POST', 'auth/token/create', { body: { ttl: '1h' } });
    const usage = async (): Promise<unknown> => {
      const { status, text } = await own.call('GET', 'sys/metrics?format=prometheus', { token: own.metricsToken });
      return [status, ...(text.match(/^vault_(expire|token(?!_lookup)|identity)_.*/gm) ?? [])];
    };
    const counters = ['vault_token_create_count 1001', 'vault_token_store_count 1001'];
    expect(await usage()).toEqual([
      200,
      ...counters,
      'vault_expire_num_leases 0',
      'vault_expire_num_irrevocable_leases 0',
      'vault_token_count 1002',
      'vault_identity_num_entities 1',
      // The first 1,000 candidates are read.
      'vault_token_count_by_ttl{creation_ttl="+Inf"} 1000',
    ]);
    await own.call('POST', 'sys/seal');
    expect(await usage()).toEqual([200, ...counters]);
  } finally {
    await own.close();
  }
});

test('counts expiring certificates across all mounts', async () => {
  await node.call('POST', 'sys/mounts/pki-2', { body: { type: 'pki' } });
  for (const mount of ['pki', 'pki-2'])
    await node.call('POST', `${mount}/root/generate/internal`, {
      body: { common_name: 'x', key_type: 'ec', ttl: '20h' },
    });
  expect(getMetricValue(await scrape(), 'lockstep_pki_certificates_expiring{within="24h"}')).toBe(2);
});

test('metrics have help text and a type, counters end in _total, and no label is client-controlled', async () => {
  const labels = new Set<string>();
  const types = new Map<string, string>();
  let currentMetric = '';
  for (const line of (await scrape()).split('\n').filter((one) => one !== '')) {
    const [, kind, name = '', type = ''] = /^# (HELP|TYPE) (\S+) (.+)$/.exec(line) ?? [];
    if (kind === 'HELP') currentMetric = name;
    else if (kind === 'TYPE') types.set(name, type);
    else {
      const [, metric = '', inBraces = ''] = /^(\w+)(?:\{(.*)\})? \S+$/.exec(line) ?? [];
      expect(metric.startsWith(currentMetric), line).toBe(true);
      for (const [, label = ''] of inBraces.matchAll(/(\w+)="/g)) if (metric.startsWith('lockstep_')) labels.add(label);
    }
  }
  const known = [
    'code',
    'condition',
    'kind',
    'le',
    'operation',
    'outcome',
    'problem',
    'result',
    'seal',
    'state',
    'transport',
    'version',
    'within',
  ];
  // The gauge of services has series only after the leader's first check.
  expect([...labels.add('result')].toSorted()).toEqual(known);
  for (const [name, type] of types)
    if (name.startsWith('lockstep_'))
      expect([name, type]).toEqual([name, name.endsWith('_total') ? 'counter' : expect.not.stringMatching('counter')]);
});

test("returns JSON in Vault's format", async () => {
  const { status, body } = await node.call('GET', 'sys/metrics?format=json', { token: node.metricsToken });
  expect(status).toBe(200);
  expect(body).toMatchObject({
    Timestamp: expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \+0000 UTC$/),
    Points: [],
    Gauges: expect.arrayContaining([{ Name: 'vault_core_unsealed', Value: 1, Labels: {} }]),
    Counters: expect.arrayContaining([
      {
        Name: 'lockstep_requests_total',
        Count: expect.any(Number),
        Sum: expect.any(Number),
        Labels: { operation: 'write', transport: 'http', code: 'ok' },
      },
    ]),
    Samples: expect.arrayContaining([
      {
        Name: 'lockstep_log_sync_seconds',
        Count: expect.any(Number),
        Sum: expect.any(Number),
        Mean: expect.any(Number),
        Labels: {},
      },
    ]),
  });
});

test('a sealed node accepts only its configured metrics token', async () => {
  expect((await node.call('POST', 'sys/seal', { body: {} })).status).toBe(204);
  expect((await node.call('GET', 'sys/metrics')).status).toBe(503);
  expect((await node.call('GET', 'sys/metrics', { token: '' })).status).toBe(503);
  const text = await scrape();
  expect([getMetricValue(text, 'vault_core_unsealed'), getMetricValue(text, 'lockstep_unsealed')]).toEqual([0, 0]);
  expect(getMetricValue(text, 'lockstep_raft_commit_index')).toBeGreaterThan(0);
  expect(getMetricValue(await scrape(), 'vault_barrier_get_count')).toBe(
    getMetricValue(text, 'vault_barrier_get_count'),
  );
});
