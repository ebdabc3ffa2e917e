import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { hostFacts } from '@lockstep/server/apply/facts.generated';
import { ExpiryBackpressure, listLimitedGroups } from '@lockstep/server/features/api/cleanup/backpressure';
import { newSweepCursor, sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { ScheduledJobWorker, jobScanIntervalMs } from '@lockstep/server/features/api/scheduler/scheduled-job-worker';
import { registerOverdueWorkGauges } from '@lockstep/server/features/api/usage/backlog-gauges';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import { createLogger } from '@lockstep/server/telemetry/log';
import { Metrics } from '@lockstep/server/telemetry/metrics/metrics';
import { clusterMounts, internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
  startLeaderTasks,
} from '../../../support/recorded-node.fixture.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { maintainClusterTime } from '@lockstep/server/features/cluster/time/maintain-time';
import { waitTimeoutMs, waitUntil } from '../../../support/wait.ts';

// The node's clock moves only when a test advances it, and the tests run the leader's background work themselves.
const folder = createTemporaryFolder('lockstep-backpressure-');
const logged: string[] = [];
const log = createLogger({ node: '', wallMs: () => 0, write: (line) => void logged.push(line) });
const faults: unknown[] = [];
let node: RecordReplayNode;
let rootToken: string;
let backpressure: ExpiryBackpressure;
let runner: ReturnType<typeof startLeaderTasks>;
let jobs: ScheduledJobWorker;

beforeAll(async () => {
  const clusterId = 'backpressure';
  const staticKey = randomBytes(32);
  const seal = createStaticSeal({ key: new Secret(Buffer.from(staticKey)), random: randomBytes });
  const startMs = Date.now();
  const bootstrap = await prepareClusterInitialization({
    clusterId,
    seals: [{ kind: 'auto', seal }],
    nowMs: startMs,
    random: randomBytes,
    signal: new AbortController().signal,
  });
  rootToken = bootstrap.rootToken.revealText();
  const membership = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [] };
  const image = createEmptyMemoryLogImage({ ...membership, autoLeave: false });
  node = await openRecordReplayNode({ directory: folder.path, clusterId, staticKey, image, startMs });
  node.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !node.sealController.isSealed && node.state.appliedIndex > 1, 'the node is initialized');
  backpressure = new ExpiryBackpressure(node.runtime, log);
  const onRemoved = backpressure.removals.recordRemoval;
  const onFault = (error: unknown): void => void faults.push(error);
  jobs = new ScheduledJobWorker({ runtime: node.runtime, log, shouldRun: () => true, onFault, onRemoved });
  runner = startLeaderTasks(node, [jobs]);
});

// Without checkpoints, the time that the tests skip would add up to a gap, and the PKI tidy would wait.
beforeEach(async () => {
  await maintainClusterTime(node.runtime, log, performance.now() + 10_000);
});

afterAll(async () => {
  await runner.close();
  await node.close();
  folder.remove();
  expect(faults).toEqual([]);
});

type Data = { readonly [name: string]: unknown };

const write = (path: string, data: Data = {}): ReturnType<RecordReplayNode['send']> =>
  node.send({ operation: 'write', path, data, token: rootToken });

/** Sends a request `count` times at once, and returns the number of successes. Any failure must be due to the limit. */
async function countAccepted(count: number, path: string, data: Data): Promise<number> {
  const results = await Promise.allSettled(Array.from({ length: count }, () => write(path, data)));
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
  for (const error of errors) expect(error).toMatch(/"rate-limited".*is behind.*"retryAfterSeconds":1/);
  return count - errors.length;
}

/** Starts a login for a batch token that needs MFA. Returns the body of a correct second phase. */
async function beginBatchLogin(): Promise<Data> {
  await write('sys/auth/userpass', { type: 'userpass' });
  await write('auth/userpass/users/ann', { password: 'pw', token_type: 'batch' });
  const entity_id = getAt(await write('auth/userpass/login/ann', { password: 'pw' }), 'auth.entityId');
  const method_id = getAt(
    await write('identity/mfa/method/totp', { issuer: 'a', method_name: 'app' }),
    'data.method_id',
  );
  const url = String(
    getAt(await write('identity/mfa/method/totp/admin-generate', { method_id, entity_id }), 'data.url'),
  );
  await write('identity/mfa/login-enforcement/ann', { mfa_method_ids: [method_id], identity_entity_ids: [entity_id] });
  const { auth } = await write('auth/userpass/login/ann', { password: 'pw' });
  return {
    mfa_request_id: auth?.mfaRequirement?.requestId,
    mfa_payload: { app: [computePasscode(url, node.clock.wallMs())] },
  };
}

test('limits new tokens to a share of the removal rate while removal is late', async () => {
  await write('sys/auth/approle', { type: 'approle' });
  await write('auth/approle/role/app', { role_id: 'app', bind_secret_id: false, token_bound_cidrs: '127.0.0.0/8' });
  const renewable = (await write('auth/token/create', { ttl: '24h', policies: ['default'] })).auth?.clientToken;
  const cursor = newSweepCursor();
  for (let second = 0; second < 5; second++) {
    expect(await countAccepted(10, 'auth/token/create', { ttl: '30s' })).toBe(10);
    node.clock.advance(120_000);
    await sweepExpiredRecords(node.runtime, performance.now() + 10_000, cursor, backpressure.removals.recordRemoval);
    await backpressure.updateLimits();
  }
  expect(await countAccepted(5, 'auth/approle/login', { role_id: 'app' })).toBe(5);
  expect(await countAccepted(20, 'auth/token/create-orphan', {})).toBe(3);
  expect(await countAccepted(1, 'auth/approle/login', { role_id: 'app' })).toBe(0);
  expect(await countAccepted(1, 'auth/token/create', { type: 'batch', policies: ['default'] })).toBe(1);
  expect(await countAccepted(1, 'auth/token/renew', { token: renewable })).toBe(1);
  // The limit does not count a wrong passcode that it rejects, so it must reject the correct one too.
  const validation = await beginBatchLogin();
  expect(await countAccepted(1, 'sys/mfa/validate', { ...validation, mfa_payload: { app: ['xxxxxx'] } })).toBe(0);
  expect(await countAccepted(1, 'sys/mfa/validate', validation)).toBe(0);
  const limit = { kind: 'tokens', mount: 'auth/token/', per_second: 8 };
  expect(await listLimitedGroups(node.runtime, node.clock.wallMs())).toEqual([limit]);
  // The limit lapses if no leader renews it.
  node.clock.advance(3_000);
  expect(await listLimitedGroups(node.runtime, node.clock.wallMs())).toEqual([]);
  expect(await countAccepted(1, 'sys/mfa/validate', validation)).toBe(1);
  expect(await countAccepted(20, 'auth/token/create', {})).toBe(20);
});

/** Refuses all new stored tokens until the test ends. */
async function exhaustTokenLimit(): Promise<void> {
  const setLimit = async (untilMs: number): Promise<void> => {
    const fact = hostFacts.encode({ type: 'issuanceLimitSet', group: 'tokens', allowance: 0, untilMs });
    const facts = [{ mount: internalMountId, factVersion: node.runtime.factVersion, fact }];
    await node.runtime.recordFacts({ facts, expects: [] }, performance.now() + 10_000);
  };
  await setLimit(node.clock.wallMs() + 3_000);
  onTestFinished(() => setLimit(0));
}

test('deletes the limit of a former leader once it has lapsed', async () => {
  const sweep = async (): Promise<readonly string[]> => {
    await sweepExpiredRecords(node.runtime, performance.now() + 10_000);
    return await node.runtime.state(internalMountId).keys({ prefix: 'issuance-', limit: 10 });
  };
  await exhaustTokenLimit();
  expect(await sweep()).toEqual(['issuance-limit/tokens']);
  node.clock.advance(3_000);
  expect(await sweep()).toEqual([]);
});

test('deletes a token that was stored after the sweep had passed its expiry', async () => {
  const accessor = (await write('auth/token/create', { ttl: '1s', policies: ['default'] })).auth?.accessor;
  const list = () => node.runtime.state(clusterMounts.token).keys({ prefix: `accessor/${accessor}`, limit: 1 });
  expect(await list()).toHaveLength(1);
  node.clock.advance(2_000);
  const cursor = { ...newSweepCursor(), expired: `due/${String(node.clock.wallMs()).padStart(15, '0')}/other` };
  do await sweepExpiredRecords(node.runtime, performance.now() + 10_000, cursor);
  while (cursor.allTokens !== '');
  expect(await list()).toEqual([]);
});

const getError = (pending: Promise<unknown>): Promise<string> => pending.then(() => 'none', String);

test('does not reveal the correct password to concurrent guesses that reach the lockout', async () => {
  await write('sys/auth/people', { type: 'userpass' });
  await write('auth/people/users/guessed', { password: 'pw' });
  await exhaustTokenLimit();
  const logIn = (password: string): Promise<string> =>
    getError(node.send({ operation: 'write', path: 'auth/people/login/guessed', data: { password } }));
  expect(await logIn('pw')).toContain('rate-limited');
  const errors = await Promise.all([...Array.from({ length: 12 }, () => 'wrong'), 'pw'].map(logIn));
  for (const error of errors) expect(error).toContain('invalid username or password');
});

test('limits only the tenant whose tokens cause the backlog', async () => {
  for (const path of ['sys/namespaces/busy', 'busy/sys/namespaces/dev', 'sys/namespaces/quiet']) await write(path);
  const own = new ExpiryBackpressure(node.runtime, log);
  const cursor = newSweepCursor();
  const token = { ttl: '30s', policies: ['default'] };
  for (let second = 0; second < 5; second++) {
    await countAccepted(10, 'busy/dev/auth/token/create', token);
    for (const prefix of ['', 'quiet/']) await countAccepted(1, `${prefix}auth/token/create`, token);
    node.clock.advance(120_000);
    await sweepExpiredRecords(node.runtime, performance.now() + 10_000, cursor, own.removals.recordRemoval);
    await own.updateLimits();
  }
  expect(await countAccepted(20, 'busy/auth/token/create', token)).toBe(8);
  expect(logged.at(-1)).toContain('"kind":"tokens","mount":"busy/auth/token/","per_second":8');
  for (const prefix of ['', 'quiet/']) expect(await countAccepted(20, `${prefix}auth/token/create`, token)).toBe(20);
  node.clock.advance(3_000);
});

test('limits the leases of a lagging mount only, and removes the limit once the mount has caught up', async () => {
  for (const mount of ['slow', 'other']) {
    await write(`sys/mounts/${mount}`, { type: 'ssh', config: { default_lease_ttl: '30s' } });
    await write(`${mount}/roles/otp`, { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  }
  const request = { ip: '127.0.0.1' };
  for (let second = 0; second < 5; second++) {
    const done = jobs.counts.done;
    expect(await countAccepted(5, 'slow/creds/otp', request)).toBe(5);
    node.clock.advance(120_000);
    runner.wake(jobs.intervalMs);
    await waitUntil(() => jobs.counts.done >= done + 5, 'the leases are removed');
    await backpressure.updateLimits();
  }
  expect(await countAccepted(10, 'slow/creds/otp', request)).toBe(4);
  expect(logged.at(-1)).toContain('"kind":"leases","mount":"slow/","per_second":4');
  const { registry } = new Metrics();
  registerOverdueWorkGauges(registry, { ...node, wallMs: () => node.clock.wallMs() }, () => true);
  expect(await registry.metrics()).toContain('\nlockstep_issuance_limits 1\n');
  expect(await countAccepted(10, 'other/creds/otp', request)).toBe(10);
  await backpressure.updateLimits();
  await backpressure.updateLimits();
  expect(await countAccepted(10, 'slow/creds/otp', request)).toBe(10);
  expect(await registry.metrics()).toContain('\nlockstep_issuance_limits 0\n');
});

test('removes the other leases of a batch in which one cannot be revoked', async () => {
  await write('sys/mounts/mixed', { type: 'ssh', config: { default_lease_ttl: '30s' } });
  await write('mixed/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  const issue = async (): Promise<string> => (await write('mixed/creds/otp', { ip: '127.0.0.1' })).lease!.id;
  const ids = [await issue(), await issue(), await issue()];
  const { lease: mount } = rootNamespaceMounts;
  const read = (id: string): ReturnType<typeof readLease> => readLease(node.runtime.state(mount), id);
  // The engine derives a storage key from the payload, and this one is too long.
  const broken = { ...read(ids[0]!)!, id: `${ids[0]}x`, payload: Buffer.alloc(64 * 1024, 'x') };
  const fact = leaseFacts.encode({ type: 'leaseCreated', ...broken });
  const facts = [{ mount, factVersion: node.runtime.factVersion, fact }];
  await node.runtime.recordFacts({ facts, expects: [] }, performance.now() + 10_000);
  node.clock.advance(31_000);
  runner.wake(jobs.intervalMs);
  await expect.poll(() => ids.filter(read)).toEqual([]);
  await expect.poll(() => jobs.counts.failed).toBeGreaterThan(0);
  expect(read(broken.id)).toBeDefined();
});

test('runs the steps of a PKI tidy without a scan interval between them', async () => {
  await write('sys/mounts/pki', { type: 'pki' });
  await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '24h' });
  await write('pki/roles/short', { allow_any_name: true, key_type: 'ec', ttl: '30s' });
  // At one step for each scan interval, these would take longer than the poll waits.
  const count = waitTimeoutMs / jobScanIntervalMs + 10;
  await write('pki/issue-many/short', { requests: Array.from({ length: count }, () => ({ common_name: 'a.test' })) });
  node.clock.advance(120_000);
  await write('pki/tidy', { tidy_cert_store: true, safety_buffer: '1s', page_size: 1 });
  const readStatus = async () =>
    (await node.send({ operation: 'read', path: 'pki/tidy-status', token: rootToken })).data;
  await expect.poll(readStatus).toMatchObject({ state: 'Finished', cert_store_deleted_count: count });
});
