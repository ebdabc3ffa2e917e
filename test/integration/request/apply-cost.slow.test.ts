// Counts the work of small requests that change many records. The node runs no background work.
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { MountId, rootNamespace } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { InstanceStorage } from '@lockstep/server/features/api/plugins/instance-storage';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import { runEffectSteps } from '@lockstep/server/request/effect-steps';
import { resolveMount } from '@lockstep/server/request/routing/resolve-mount';
import { rootScope } from '@lockstep/server/request/scope';
import { internalMountId } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { buildLongHistory } from '../../support/long-history.ts';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../support/recorded-node.fixture.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { waitUntil } from '../../support/wait.ts';
import { recordPluginMount } from '../cluster/recordings/plugin-scenario.fixture.ts';

const folder = createTemporaryFolder('lockstep-apply-cost-');
const cluster = { clusterId: 'apply-cost', staticKey: randomBytes(32), startMs: Date.now() };
const mounts = Array.from({ length: 8 }, (_, at) => `kv${at}`);
let node: RecordReplayNode;
let token: string;

const membership = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [] };
const createImage = () => createEmptyMemoryLogImage({ ...membership, autoLeave: false });
const write = (path: string, data = {}) => node.send({ operation: 'write', path, data, token });
const countWrites = ({ state }: RecordReplayNode): number => state.operations.put + state.operations.delete;

/** Returns the largest increase of `count` in one event loop turn, until `work` ends. */
async function findLargestTurn(count: () => number, work: Promise<unknown>): Promise<number> {
  const ended = work.then(() => true);
  let largest = 0;
  for (let hasEnded = false; !hasEnded;) {
    const before = count();
    hasEnded = await Promise.race([ended, setImmediate(false)]);
    largest = Math.max(largest, count() - before);
  }
  return largest;
}

/** Returns a transaction that fills the proposal window. */
function buildExpensiveTransaction(): Uint8Array {
  const expects = Array.from(
    { length: 10_000 },
    (_, at) => ({ kind: 'absent', mount: internalMountId, key: `${at}` }) as const,
  );
  return encodeTransaction({ expects, facts: [], idempotency: undefined, restoredIndex: 0 });
}

/** Queues one expensive write for each token, and returns the number that are pending when `send` completes. */
async function countOvertakenWrites(send: () => Promise<unknown>, tokenCount = 20): Promise<number> {
  const transaction = buildExpensiveTransaction();
  let pendingCount = tokenCount;
  const writes = Array.from({ length: pendingCount }, async (_, at) => {
    const options = { allowedWhenDiskFull: true, shareKeys: [rootNamespace, `${at}`] } as const;
    await node.runtime.record(transaction, performance.now() + 60_000, options);
    pendingCount--;
  });
  const [count] = await Promise.all([send().then(() => pendingCount), ...writes]);
  return count;
}

/** Queues expensive writes in the server's own turn, and returns whether `send` completes before the last of them. */
async function overtakesServerWrites(send: () => Promise<unknown>, count = 4): Promise<boolean> {
  const transaction = buildExpensiveTransaction();
  const record = () => node.runtime.record(transaction, performance.now() + 60_000, { allowedWhenDiskFull: true });
  const others = Promise.all(Array.from({ length: count }, record));
  const isFirst = await Promise.race([send().then(() => true), others.then(() => false)]);
  await others;
  return isFirst;
}

beforeAll(async () => {
  const seal = createStaticSeal({ key: new Secret(Buffer.from(cluster.staticKey)), random: randomBytes });
  const bootstrap = await prepareClusterInitialization({
    clusterId: cluster.clusterId,
    seals: [{ kind: 'auto', seal }],
    nowMs: cluster.startMs,
    random: randomBytes,
    signal: new AbortController().signal,
  });
  token = bootstrap.rootToken.revealText();
  node = await openRecordReplayNode({ ...cluster, directory: folder.path, image: createImage() });
  node.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !node.sealController.isSealed && node.state.appliedIndex > 1, 'the node is initialized');
  await write('sys/namespaces/team');
  for (const mount of mounts) {
    await write(`team/sys/mounts/${mount}`, { type: 'kv-v2' });
    await write(`team/${mount}/import/a`, buildLongHistory());
  }
});

afterAll(() => node.close());

test('does not propose a move that exceeds the quota', async () => {
  await write('sys/quotas/namespace/team', { max_storage_bytes: 1 });
  onTestFinished(async () => {
    await write('sys/quotas/namespace/team', { max_storage_bytes: 0 });
  });
  const { appliedIndex } = node.state;
  await expect(write('team/kv0/move/a', { to: 'longer' })).rejects.toThrow('max_storage_bytes');
  expect(node.state.appliedIndex).toBe(appliedIndex);
});

test.each([
  ['copies', (mount: string) => write(`team/${mount}/copy/a`, { to: 'b' })],
  ['writes that prune versions', (mount: string) => write(`team/${mount}/data/a`, { data: {} })],
])('divides %s in different mounts among entries', async (_, send) => {
  // Whatever is proposed during the hold shares one entry.
  const hold = node.consensus.holdTransactions();
  const sent = Promise.all(mounts.map(send));
  await waitUntil(() => node.consensus.status().proposalsWaiting > 0, 'a proposal');
  for (let turn = 0; turn < 100; turn++) await setImmediate();
  hold[Symbol.dispose]();
  expect(await findLargestTurn(() => countWrites(node), sent)).toBeLessThan(6_000);
});

test('refuses a write whose deadline passes before it is proposed', async () => {
  using _hold = node.consensus.holdTransactions();
  const transaction = buildExpensiveTransaction();
  const record = () => node.runtime.record(transaction, 0, { allowedWhenDiskFull: true });
  expect((await Promise.allSettled([record(), record()]))[1]).toMatchObject({ reason: { code: 'deadline-exceeded' } });
});

test('proposes a large login with the right password at once, like one with a wrong password', async () => {
  const policies = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(100, 'p'));
  await write('sys/auth/userpass', { type: 'userpass' });
  await write('auth/userpass/users/alice', { password: 'right', token_policies: policies });
  const logIn = (password: string) =>
    node.send({ operation: 'write', path: 'auth/userpass/login/alice', data: { password } });
  expect(await countOvertakenWrites(() => expect(logIn('wrong')).rejects.toThrow('invalid'))).toBeGreaterThan(0);
  expect(await countOvertakenWrites(() => logIn('right'))).toBeGreaterThan(0);
});

test('proposes a reservation at once, because only a right password has conflicts and waits for one', async () => {
  const reserve = () =>
    node.runtime.conflicts.reservations.reserve({ holder: 'a', tenant: rootNamespace, keyHashes: [] });
  expect(await overtakesServerWrites(reserve)).toBe(true);
});

test('proposes the checks of right and wrong TOTP codes at once', async () => {
  await write('sys/mounts/totp', { type: 'totp' });
  for (const name of 'ab')
    await write(`totp/keys/${name}`, { generate: true, exported: false, issuer: 'a', account_name: 'a' });
  const { data } = await node.send({ operation: 'read', path: 'totp/code/a', token });
  const check = async (): Promise<void> => {
    const replies = await Promise.all([
      write('totp/code/a', { code: data?.['code'] }),
      write('totp/code/b', { code: 'wrong!' }),
    ]);
    expect(replies).toMatchObject([{ data: { valid: true } }, { data: { valid: false } }]);
  };
  expect(await countOvertakenWrites(check, 8)).toBeGreaterThan(0);
});

test("proposes a revocation before the writes of its namespace's other tokens", async () => {
  const { auth } = await write('auth/token/create');
  expect(await countOvertakenWrites(() => write('auth/token/revoke', { token: auth?.clientToken }))).toBeGreaterThan(0);
});

test('proposes the result of an external call at once, because the call cannot be repeated', async () => {
  const { runtime } = node;
  const deadline = performance.now() + 60_000;
  const call = runtime.createCall({
    mount: resolveMount(runtime, rootScope, 'write', 'sys/leases/lookup') ?? expect.unreachable(),
    caller: undefined,
    presentedToken: undefined,
    from: undefined,
    now: await runtime.confirmRead(deadline),
    signal: new AbortController().signal,
    deadline,
  });
  const result = { facts: [leaseFacts.encode({ type: 'leasesDeleted', ids: [] })], reply: {} };
  const decision = { reply: {}, effect: () => Promise.resolve(result) };
  const run = () => runEffectSteps(runtime, { call, reads: new ReadSet(), decision, deadline });
  expect(await overtakesServerWrites(run)).toBe(true);
});

test("proposes a plugin's entry at once, because it may hold the result of an external call", async () => {
  const { runtime } = node;
  const { factVersion } = runtime;
  await recordPluginMount((mount, facts) =>
    runtime.recordFacts({ facts: facts.map((fact) => ({ mount, factVersion, fact })), expects: [] }),
  );
  const storage = await InstanceStorage.claim(runtime, MountId('recorded-plugin'), { node: 1, term: 3 });
  expect(await overtakesServerWrites(() => storage.put('password', Buffer.from('new')))).toBe(true);
});

test("proposes a wrapped response in its client's turn, and not in the server's", async () => {
  const wrap = () =>
    node.send({ operation: 'write', path: 'sys/wrapping/wrap', data: { a: 'b' }, token, wrapTtl: '1h' });
  expect(await overtakesServerWrites(wrap, 8)).toBe(true);
});

test('divides concurrent writes that build a long history among entries', async () => {
  await write('team/kv1/metadata/growing', { max_versions: 1_000 });
  const send = () => write('team/kv1/data/growing', { data: {} });
  await send();
  const hold = node.consensus.holdTransactions();
  const sent = Promise.all(Array.from({ length: 1_000 }, send));
  await waitUntil(() => node.consensus.status().proposalsWaiting > 0, 'a proposal');
  for (let turn = 0; turn < 1_000; turn++) await setImmediate();
  const { proposalsWaiting } = node.consensus.status();
  hold[Symbol.dispose]();
  await sent;
  expect(proposalsWaiting).toBeLessThan(800);
});

test('authorizes expensive requests in different turns', async () => {
  const denied = JSON.stringify(Array.from({ length: 5_000 }, (_, at) => `*b${at}*`));
  await write('sys/policies/acl/slow', {
    policy: `path "*" { policy = "write" denied_parameters = { a = ${denied} } }`,
  });
  const { auth } = await write('auth/token/create', { policies: ['slow'], no_default_policy: true });
  const request = { operation: 'write', path: 'sys/tools/hash', token: auth?.clientToken ?? '' } as const;
  const data = { a: Array.from({ length: 130 }, (_, at) => `aaaaa${at}`) };
  const send = () => expect(node.send({ ...request, data })).rejects.toThrow('work budget');
  const startMs = readOwnThreadCpuMs();
  // A request can take as little as 3 ms, and together they must exceed several time slices of 20 ms.
  const largestMs = await findLargestTurn(readOwnThreadCpuMs, Promise.all(Array.from({ length: 60 }, send)));
  expect(largestMs).toBeLessThan((readOwnThreadCpuMs() - startMs) / 2);
});

test('replays in bounded steps to the same state, although unfinished entries start again', async () => {
  await write('team/kv0/move/b', { to: 'c' });
  const { appliedIndex, integrity } = node.state;
  const directory = join(folder.path, 'replica');
  mkdirSync(directory);
  const replica = await openRecordReplayNode({ ...cluster, directory, image: createImage() });
  onTestFinished(() => replica.close());
  await replica.consensus.close();
  const { entries } = node.image();
  for (const entry of entries) if (entry.type === 'control') replica.machine.control(entry);
  await waitUntil(() => !replica.sealController.isSealed, 'the replica is unsealed');
  // An entry starts again as after a seal. Its index selects the step.
  for (let index = 0, steps = 0; index < appliedIndex; steps++) {
    const before = countWrites(replica);
    expect(replica.machine.apply(entries)).not.toBe(false);
    expect(countWrites(replica) - before).toBeLessThan(8_000);
    if (replica.state.appliedIndex > index) {
      index = replica.state.appliedIndex;
      steps = 0;
    }
    if (steps === index % 3) replica.machine.restoreTime();
  }
  expect(integrity.digest).toBeDefined();
  expect(replica.state.integrity.digestAt(appliedIndex)).toEqual(integrity.digest);
});
