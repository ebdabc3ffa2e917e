import { afterAll, beforeAll, expect, test } from 'vitest';
import { keysPerExpirySweepMax, leasesPerExpiryBatchMax } from '@lockstep/server/limits';
import { revokedTokensPerCleanupMax } from '@lockstep/server/features/api/cleanup/sweep-token-dependents';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { FakeExternalSystem, getExternalSystemPlugin } from '../leases/interrupted/external-system.fixture.ts';

const external = new FakeExternalSystem();
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({ change: (config) => ({ ...config, databasePlugins: [getExternalSystemPlugin()] }) });
  const address = await external.start();
  for (const type of ['ssh', 'pki', 'database']) await write(`sys/mounts/${type}`, { type });
  await write('ssh/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  await write('pki/root/generate/internal', { common_name: 'root', key_type: 'ec', ttl: '700h' });
  await write('pki/roles/web', { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '600h' });
  const connection = { plugin_name: 'outside', address, username: 'admin', password: 'admin', allowed_roles: '*' };
  await write('database/config/outside', connection);
  await write('database/roles/app', { db_name: 'outside', creation_statements: 'any' });
});

afterAll(async () => {
  await node.close();
  await external.stop();
});

type Fields = { readonly [name: string]: unknown };

async function write(path: string, body: Fields, token = node.rootToken): Promise<Fields> {
  const response = await node.call('POST', path, { body, token });
  expect(response.status, response.text).toBeLessThan(300);
  return (response.body['auth'] ?? response.body['data']) as Fields;
}

async function repeat<T>(count: number, run: () => Promise<T>): Promise<readonly T[]> {
  const results: T[] = [];
  while (results.length < count)
    results.push(...(await Promise.all(Array.from({ length: Math.min(8, count - results.length) }, run))));
  return results;
}

async function createToken(ttl: string, parent?: string): Promise<string> {
  return String((await write('auth/token/create', { ttl }, parent))['client_token']);
}

const issueOtp = async (token: string): Promise<unknown> =>
  (await write('ssh/creds/otp', { ip: '127.0.0.1' }, token))['key'];

async function list(path: string): Promise<readonly string[]> {
  const { body } = await node.call('LIST', path);
  return (body['data'] as { readonly keys: readonly string[] } | undefined)?.keys ?? [];
}

async function readGauge(name: string, kind: string): Promise<number> {
  const { text } = await node.call('GET', 'sys/metrics', { token: node.metricsToken });
  return Number(new RegExp(`^${name}\\{kind="${kind}"\\} (.+)$`, 'm').exec(text)?.[1]);
}

test('revokes the credentials of many expired tokens, and keeps the others', async () => {
  const otps = await repeat(revokedTokensPerCleanupMax + 2, async () => await issueOtp(await createToken('1h')));
  const holder = await createToken('1h');
  await repeat(20, async () => await issueOtp(await createToken('1h', holder)));
  const issued = await repeat(leasesPerExpiryBatchMax + 2, () => write('pki/issue/web', { common_name: 'a' }, holder));
  const kept = await issueOtp(node.rootToken);
  await write('pki/issue/web', { common_name: 'kept' });
  node.advance(3_600_000);
  await waitUntil(async () => (await node.call('GET', 'sys/leases/count')).text.includes('"lease_count":2,'));
  expect((await list('pki/certs/revoked')).toSorted()).toEqual(
    issued.map((data) => String(data['serial_number'])).toSorted(),
  );
  const verify = async (otp: unknown): Promise<number> =>
    (await node.call('POST', 'ssh/verify', { body: { otp } })).status;
  expect([await verify(otps[0]), await verify(otps.at(-1)), await verify(kept)]).toEqual([400, 400, 200]);
  for (const kind of ['jobs', 'tokens', 'token_dependents'])
    await waitUntil(async () => (await readGauge('lockstep_expiry_backlog', kind)) === 0);
  expect(await readGauge('lockstep_expiry_backlog_age_seconds', 'tokens')).toBe(0);
});

test('a hung database shows as a backlog, and does not delay other leases of the token', async () => {
  const holder = await createToken('1h');
  const before = await list('sys/leases/lookup/ssh/creds/otp');
  // Create enough database leases to fill a whole cleanup batch. They sort before the SSH lease, so the cleanup reaches
  // them first.
  const users = keysPerExpirySweepMax + 1;
  await repeat(users, () => node.call('GET', 'database/creds/app', { token: holder }));
  await issueOtp(holder);
  expect(external.listAccounts('app')).toHaveLength(users);
  external.hold({ pid: process.pid, operation: 'revoke', role: 'app' }, 'received');
  await write('auth/token/revoke', { token: holder });
  // A cleanup that waits for the database would continue when the plugin's calls time out.
  await expect
    .poll(() => list('sys/leases/lookup/ssh/creds/otp'), { timeout: shortWaitTimeoutMs })
    .toHaveLength(before.length);
  expect(external.listAccounts('app')).toHaveLength(users);

  node.advance(600_000);
  expect(await readGauge('lockstep_expiry_backlog', 'jobs')).toBeGreaterThanOrEqual(users);
  expect(await readGauge('lockstep_expiry_backlog_age_seconds', 'jobs')).toBeGreaterThan(590);
  external.release(() => true);
  await expect.poll(() => external.listAccounts('app').length).toBe(0);
});
