// The work that a tenant causes without sending requests.
import { once } from 'node:events';
import { createServer } from 'node:https';
import { getMountNamespace } from '@lockstep/contract/ids';
import { readScope } from '@lockstep/server/request/scope';
import { findDeferral } from '@lockstep/server/apply/job-delays';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { createTestTrustDomain, signTestSvid } from '@lockstep/spiffe/trust-domain.fixture';
import { internalMountId } from '@lockstep/storage/mounts';
import { type DueJob, jobRetryStorageKey, listDueJobs } from '@lockstep/storage/schedule-index';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { shortWaitTimeoutMs } from '../../../support/wait.ts';

const domain = createTestTrustDomain('other.org');
const { key, pem } = signTestSvid('URI:spiffe://other.org/server', domain.root);
let sequence = 1;
const endpoint = createServer({ key, cert: pem }, ({ url }, response) => {
  const number = url === '/changing' ? ++sequence : 1;
  response.end(JSON.stringify({ ...JSON.parse(domain.bundle), spiffe_sequence: number, spiffe_refresh_hint: 5 }));
});
let node: TestNode;
let runtime: Runtime;
let root: TestClient;
let address: string;

beforeAll(async () => {
  await once(endpoint.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${Object(endpoint.address()).port}`;
  node = await startTestNode();
  runtime = node.runtime;
  root = node.client;
});
afterAll(async () => {
  await node.close();
  endpoint.close();
});

const shortLived = {
  trust_domain: 'example.org',
  jwt_signing_algorithm: 'ES256',
  key_lifetime: 10,
  bundle_refresh_hint: 1,
};

async function createTenant(name: string): Promise<TestClient> {
  const tenant = await createKvTenant(root, name);
  await root.write(`sys/config/namespace-access/${name}`, { allowed_addresses: address });
  await tenant.write('sys/mounts/spiffe', { type: 'spiffe' });
  return tenant;
}

/** Returns the settings of a bundle source whose record has about 120 KB. */
const createSource = (path: string) => ({
  profile: 'https_spiffe_bundle',
  endpoint_url: `https://${address}/${path}`,
  endpoint_spiffe_id: 'spiffe://other.org/server',
  bundle: domain.bundle + ' '.repeat(120_000),
});

async function findJob(tenant: TestClient, timer: string): Promise<DueJob> {
  const jobs = await listDueJobs(runtime.state(internalMountId), { nowMs: Infinity, from: '', limit: 100 });
  return (
    jobs.find(
      (job) => readScope(runtime, getMountNamespace(job.mount)).path === tenant.namespace && job.key === timer,
    ) ?? expect.unreachable(`no timer ${timer}`)
  );
}

const readVersion = (job: DueJob): number => runtime.state(job.mount).version(job.key);

test('a fetch or a check of the parent that finds no change does not rewrite the record', async () => {
  const tenant = await createTenant('steady');
  await tenant.write('sys/mounts/pki', { type: 'pki' });
  await tenant.write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '48h' });
  await tenant.write('pki/delegations/spiffe', { mount: 'spiffe', common_name: 'SPIFFE', max_ttl: '2h' });
  await tenant.write('spiffe/config', { ...shortLived, key_lifetime: '1h', parent: 'pki' });
  await tenant.write('spiffe/federation/other.org', createSource('same'));
  await tenant.write('sys/auth/spiffe', { type: 'spiffe' });
  await tenant.write('auth/spiffe/config', { trust_domain: 'other.org', ...createSource('same') });
  const jobs = await Promise.all(['federation/other.org', 'config', 'issuers'].map((timer) => findJob(tenant, timer)));
  const versions = jobs.map(readVersion);
  const readFetchTime = () => tenant.read('spiffe/federation/other.org', 'data.cached_bundle_fetched_at');
  const fetchTime = await readFetchTime();
  node.advance(5_000);
  // A mount that ignored its refresh hint would check the parent after a minute.
  for (const job of jobs)
    await expect.poll(() => findJob(tenant, job.key), { timeout: shortWaitTimeoutMs }).not.toEqual(job);
  expect(jobs.map(readVersion)).toEqual(versions);
  expect(await readFetchTime()).not.toBe(fetchTime);
});

test("a changing bundle waits for an ancestor's quota, while CAs rotate and leases expire", async () => {
  const tenant = await createKvTenant(await createTenant('busy'), 'inner');
  await tenant.write('sys/mounts/ssh', { type: 'ssh', config: { default_lease_ttl: '12s' } });
  await tenant.write('ssh/roles/otp', { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
  const lease = await tenant.write('ssh/creds/otp', { ip: '127.0.0.1' }, 'lease_id');
  for (const path of ['a', 'b', 'c', 'd']) {
    await tenant.write(`sys/mounts/${path}`, { type: 'spiffe' });
    await tenant.write(`${path}/config`, shortLived);
    await tenant.write(`${path}/federation/other.org`, createSource('changing'));
  }
  const issuers = await findJob(tenant, 'issuers');
  const expiry = await findJob(tenant, `lease/${lease}`);
  await root.write('sys/quotas/namespace/busy', { max_requests_per_second: 1 });
  node.advance(5_000);
  await expect.poll(() => node.logged.match(/scheduled-job-throttled/g)?.length).toBe(4);
  const fetches = sequence;
  // A job that waited for the quota would run after 30 s.
  const polling = { timeout: shortWaitTimeoutMs };
  for (let round = 0; round < 2; round++) {
    const version = readVersion(issuers);
    node.advance(6_000);
    await expect.poll(() => readVersion(issuers), polling).not.toBe(version);
  }
  await expect.poll(() => runtime.state(expiry.mount).get(expiry.key), polling).toBeUndefined();
  // Each fetch costs 30 s of the quota. Without it, there would be eight more.
  expect(sequence - fetches).toBeLessThan(3);
});

test('a rate quota forbids CAs that rotate within seconds', async () => {
  const tenant = await createTenant('brief');
  await root.write('sys/quotas/namespace/brief', { max_requests_per_second: 100 });
  await tenant.write('sys/mounts/pki', { type: 'pki' });
  await expect(tenant.write('pki/config/rotation', { enabled: true, ttl: '12s' })).rejects.toThrow('at least 3600s');
  await expect(tenant.write('spiffe/config', shortLived)).rejects.toThrow('at least 3600s');
  const hourly = { ...shortLived, key_lifetime: '1h' };
  await expect(tenant.write('spiffe/config', hourly)).rejects.toThrow('at least 60s');
  await tenant.write('spiffe/config', { ...hourly, bundle_refresh_hint: '1m' });
});

test('a rotation and an orphan scan whose database is unreachable are retried with backoff until it is deleted', async () => {
  const tenant = await createTenant('failing');
  await tenant.write('sys/mounts/db', { type: 'database' });
  await tenant.write('db/config/main', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/db',
    username: 'admin',
    password: 'made-up',
    verify_connection: false,
    rotation_period: '10s',
  });
  const jobs = [await findJob(tenant, 'connection/main'), await findJob(tenant, 'sweep/main')];
  node.advance(600_000);
  for (const job of jobs)
    await expect.poll(() => findDeferral(runtime.state(internalMountId), job)?.attempts).toBeGreaterThan(1);
  expect(await tenant.read('db/config/main', 'warnings')).toEqual([expect.stringContaining('may not connect')]);
  await node.call('DELETE', 'failing/db/config/main', { token: node.rootToken });
  expect(jobs.filter((job) => runtime.state(internalMountId).get(jobRetryStorageKey(job)))).toEqual([]);
});
