// Forces each order of a scheduled job's transactions and a concurrent write. The tests run the jobs themselves.
import { randomBytes } from 'node:crypto';
import { oidcSigningKeyStorageKey } from '@lockstep/auth/identity/keys';
import { TimeMs } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import type { WriteOutcome } from '@lockstep/server/apply/pending-writes';
import { buildMountCleanupBatches, hasMountCleanupWork } from '@lockstep/server/features/api/cleanup/sweep-mounts';
import { buildHostFact, readFailures, buildDoneFact } from '@lockstep/server/features/api/scheduler/job-facts';
import { ScheduledJobWorker } from '@lockstep/server/features/api/scheduler/scheduled-job-worker';
import { TimerRunner } from '@lockstep/server/features/api/scheduler/timer-runner';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import { rootScope } from '@lockstep/server/request/scope';
import { createLogger } from '@lockstep/server/telemetry/log';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { type DueJob, getJobRunTime, jobScheduleStoragePrefix } from '@lockstep/storage/schedule-index';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { listOverdueRotations } from '@lockstep/server/features/api/scheduler/overdue-rotations';
import type { ReplicatedLog } from '@lockstep/server/request/replication/replicated-log';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
  startLeaderTasks,
} from '../../../support/recorded-node.fixture.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitTimeoutMs, waitUntil } from '../../../support/wait.ts';

type Job = Pick<DueJob, 'mount' | 'key'>;
type Commit = () => Promise<WriteOutcome>;

const hourMs = 3_600_000;
const unknown = { kind: 'unknown', reason: 'the leader was lost' } as const;
const folder = createTemporaryFolder('lockstep-job-races-');
const log = createLogger({ node: '', wallMs: () => 0, write: () => undefined });
const { signal } = new AbortController();
let node: RecordReplayNode;
let token: string;
let pendingSteps: readonly ((commit: Commit) => Promise<WriteOutcome>)[] = [];

beforeAll(async () => {
  const clusterId = 'job-races';
  const staticKey = randomBytes(32);
  const startMs = Date.now();
  const seal = createStaticSeal({ key: new Secret(Buffer.from(staticKey)), random: randomBytes });
  const seals = [{ kind: 'auto', seal }] as const;
  const bootstrap = await prepareClusterInitialization({
    clusterId,
    seals,
    nowMs: startMs,
    random: randomBytes,
    signal,
  });
  token = bootstrap.rootToken.revealText();
  const membership = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [] };
  const image = createEmptyMemoryLogImage({ ...membership, autoLeave: false });
  node = await openRecordReplayNode({ directory: folder.path, clusterId, staticKey, image, startMs, wrapLog });
  node.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !node.sealController.isSealed && node.state.appliedIndex > 1, 'the node is initialized');
  await write('sys/mounts/pki', { type: 'pki' });
  await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  await write('pki/roles/web', {
    allow_any_name: true,
    key_type: 'ec',
    generate_lease: true,
    ttl: '1h',
    max_ttl: '1h',
  });
});

afterEach(async () => {
  interceptCommits([]);
  await node.send({ operation: 'delete', path: 'identity/oidc/key/a', token });
});

afterAll(async () => {
  await node.close();
  folder.remove();
});

const write = (path: string, data = {}) => node.send({ operation: 'write', path, data, token });
const getDeadline = (): number => performance.now() + waitTimeoutMs;
const getRunTime = (job: Job): number | undefined => getJobRunTime(node.runtime.state(internalMountId), job);
const keyJob = { mount: rootNamespaceMounts.identity, key: oidcSigningKeyStorageKey('a') };
const rotate = () => write('identity/oidc/key/a/rotate');

async function createKey(): Promise<void> {
  await write('identity/oidc/key/a', { algorithm: 'ES256', rotation_period: '1h', verification_ttl: '1h' });
  await rotate();
}

/** Passes each of the next transactions to one of `steps`, as a slow disk or a lost leader would delay or drop it. */
function interceptCommits(steps: typeof pendingSteps): void {
  pendingSteps = steps;
}

function wrapLog(real: ReplicatedLog): ReplicatedLog {
  const record: ReplicatedLog['record'] = async (...parameters) => {
    const [step, ...rest] = pendingSteps;
    if (step === undefined) return await real.record(...parameters);
    // The step's own writes are not intercepted.
    pendingSteps = [];
    return await step(() => real.record(...parameters)).finally(() => interceptCommits(rest));
  };
  return { ...real, record };
}

async function runKeyTimer(): Promise<void> {
  const due = { ...keyJob, atMs: getRunTime(keyJob) ?? 0, indexKey: '' };
  const context = { now: TimeMs(node.clock.wallMs()), signal, deadline: getDeadline() };
  await Promise.allSettled([new TimerRunner(node.runtime, log, signal).run(due, context)]);
}

async function scheduleNow(job: Job): Promise<void> {
  const facts = [buildHostFact(node.runtime, { type: 'jobScheduled', ...job, atMs: node.clock.wallMs() })];
  await node.runtime.recordFacts({ facts, expects: [] }, getDeadline());
}

const drop = async (): Promise<WriteOutcome> => unknown;
const rotateBefore = (commit: Commit) => rotate().then(commit);
const rotateAfter = (commit: Commit) => commit().then((outcome) => rotate().then(() => outcome));

test.each([
  ['a write precedes the run', [rotateBefore]],
  ['a write follows the run', [rotateAfter]],
  ['a write precedes the deferral of a failed run', [drop, rotateBefore]],
  ['a write follows the deferral of a failed run', [drop, rotateAfter]],
  ['a run with an unknown outcome was applied', [(commit: Commit) => commit().then(drop)]],
])('a timer keeps its new time if %s', async (_, steps) => {
  await createKey();
  node.clock.advance(hourMs);
  interceptCommits(steps);
  await runKeyTimer();
  expect(getRunTime(keyJob)).toBe(node.clock.wallMs() + hourMs);
});

test('a failed run is deferred if nothing has set its timer', async () => {
  await createKey();
  node.clock.advance(hourMs);
  interceptCommits([drop]);
  await runKeyTimer();
  expect(getRunTime(keyJob)).toBe(node.clock.wallMs() + 1_000);
  expect(readFailures(node.runtime, keyJob, 0).attempts).toBe(1);
});

test('a timer that runs early is set again', async () => {
  await createKey();
  await scheduleNow(keyJob);
  await runKeyTimer();
  expect(getRunTime(keyJob)).toBe(node.clock.wallMs() + hourMs);
});

test('the purge of a disabled mount removes its timers, and no others', async () => {
  const { runtime, clock } = node;
  const listTimers = () => runtime.state(internalMountId).keys({ prefix: jobScheduleStoragePrefix, limit: 100 });
  await createKey();
  const before = await listTimers();
  await write('sys/mounts/disabled', { type: 'transit' });
  await write('disabled/keys/a', { auto_rotate_period: '87600h' });
  expect(await listTimers()).not.toEqual(before);
  await node.send({ operation: 'delete', path: 'sys/mounts/disabled', token });
  const cursor = { closing: new Map<string, string>(), moved: new Map<string, string>() };
  while (await hasMountCleanupWork(runtime, rootScope)) {
    clock.advance(hourMs);
    for (const batch of await buildMountCleanupBatches(runtime, rootScope, { cursor, now: clock.wallMs() }))
      await runtime.recordFacts(batch, getDeadline());
  }
  expect(await listTimers()).toEqual(before);
});

async function createLease(): Promise<Job> {
  const { lease } = await write('pki/issue/web', { common_name: 'web' });
  return { mount: rootNamespaceMounts.lease, key: leasePrefix + lease?.id };
}

async function runJobsUntil(condition: () => boolean): Promise<void> {
  const faults: unknown[] = [];
  const onFault = (error: unknown): void => void faults.push(error);
  const jobs = new ScheduledJobWorker({
    runtime: node.runtime,
    log,
    shouldRun: () => true,
    onFault,
    onRemoved: () => undefined,
  });
  const runner = startLeaderTasks(node, [jobs]);
  runner.wake(jobs.intervalMs);
  try {
    await waitUntil(condition);
  } finally {
    await runner.close();
  }
  expect(faults).toEqual([]);
}

test('a lease keeps its new expiry if a renewal precedes the deferral of its revocation', async () => {
  const job = await createLease();
  node.clock.advance(hourMs);
  const id = job.key.slice(leasePrefix.length);
  const renewedMs = node.clock.wallMs();
  const fact = leaseFacts.encode({
    type: 'leaseRenewed',
    id,
    expiresMs: renewedMs + hourMs,
    renewedMs,
    payload: Buffer.from('01', 'hex'),
  });
  const renewal = { facts: [{ mount: job.mount, factVersion: node.runtime.factVersion, fact }], expects: [] };
  let outcome: WriteOutcome | undefined;
  // The batch fails, and then the single revocation.
  interceptCommits([
    drop,
    drop,
    async (commit) =>
      (outcome = await node.runtime.recordFacts(renewal, getDeadline()).then<WriteOutcome, never>(commit)),
  ]);
  await runJobsUntil(() => outcome !== undefined);
  expect(getRunTime(job)).toBe(renewedMs + hourMs);
});

test('a lease whose job runs early still expires', async () => {
  const job = await createLease();
  const expiresMs = getRunTime(job);
  await scheduleNow(job);
  await runJobsUntil(() => getRunTime(job) !== node.clock.wallMs());
  expect(getRunTime(job)).toBe(expiresMs);
});

async function listOverdue(limit: number, from = ''): Promise<readonly unknown[]> {
  const { data: { rotations, next } = {} } = await listOverdueRotations(node, from, node.clock.wallMs(), limit);
  return [rotations, typeof next === 'string' && next !== '' ? await listOverdue(limit, next) : []].flat();
}

test('lists each overdue rotation once, even if its timer is lost, for any size of a page', async () => {
  await createKey();
  const lost = buildDoneFact(node.runtime, { ...keyJob, atMs: getRunTime(keyJob) ?? 0 });
  await node.runtime.recordFacts({ facts: [lost], expects: [] }, getDeadline());
  await write('pki/config/rotation', { enabled: true, ttl: '700h' });
  for (const path of ['sys/namespaces/a', 'a/sys/namespaces/b']) await write(path);
  for (const type of ['transit', 'spiffe']) await write(`a/b/sys/mounts/${type}`, { type });
  for (const period of ['0', '1h', '2h', '900h'])
    await write(`a/b/transit/keys/${period}`, { auto_rotate_period: period });
  await write('a/b/spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await write('a/identity/oidc/key/b', { algorithm: 'ES256' });
  expect(await listOverdue(100)).toEqual([]);

  node.clock.advance(600 * hourMs);
  const overdue = await listOverdue(100);
  const late = [
    'pki/rotation',
    'a/identity/oidc/key/b',
    'a/b/transit/keys/1h',
    'a/b/transit/keys/2h',
    'a/b/spiffe/rotation',
  ];
  for (const path of late) expect(overdue).toContainEqual(expect.objectContaining({ path }));
  expect(overdue).toContainEqual(
    expect.objectContaining({ path: 'identity/oidc/key/a', cause: 'no attempt is scheduled' }),
  );
  expect(overdue).toHaveLength(late.length + 1);
  for (const limit of [1, 2, 3]) expect(await listOverdue(limit)).toEqual(overdue);
});
