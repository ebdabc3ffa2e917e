import { randomBytes } from 'node:crypto';
import { issuedTokenCodec } from '@lockstep/auth/token/facts.generated';
import type { Operation, Reply } from '@lockstep/contract/engine';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { storedUseCodec, useCallerCodec } from '@lockstep/server/apply/inventory/facts.generated';
import { hostUsesPrefix } from '@lockstep/server/apply/inventory/keys';
import { useLimits } from '@lockstep/server/apply/inventory/limits';
import { type FlushMembers, readEvidence } from '@lockstep/server/features/access/inventory/uses/evidence';
import {
  getUsesState,
  iterateCallers,
  iterateDetachedUses,
  iterateUsesBelow,
  iterateUsesOfCaller,
  iterateUsesOfPath,
  type Use,
} from '@lockstep/server/features/access/inventory/uses/read-uses';
import { storeUseBatch } from '@lockstep/server/features/access/inventory/uses/store-batch';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import { sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { toHostFactRecord } from '@lockstep/server/features/api/cleanup/sweep-mounts';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import { findScope, readScope, rootScope, type Scope } from '@lockstep/server/request/scope';
import type { ObservedUse } from '@lockstep/server/request/inventory/observed-use';
import type { QueuedUse } from '@lockstep/server/request/inventory/use-queue';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  createUseFlush,
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../../support/recorded-node.fixture.ts';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { usesScenarioFacts } from '../../cluster/recordings/uses-scenario.fixture.ts';
import { examineLostTransaction } from '@lockstep/server/features/cluster/regions/failback/lost-transaction';

// The node's clock moves only when a test advances it, and the node writes nothing in the background.
const folder = createTemporaryFolder('lockstep-uses-');
const minuteMs = 60_000;
const dayMs = 86_400_000;
let node: RecordReplayNode;
let rootToken: string;
let flush: FlushMembers;

type Data = { readonly [name: string]: unknown };

const getDeadline = (): number => performance.now() + waitTimeoutMs;
const send = (token: string, operation: Operation, path: string, data: Data = {}): Promise<Reply> =>
  node.send({ operation, path, data, token });
const write = (path: string, data: Data = {}): Promise<Reply> => send(rootToken, 'write', path, data);
const listKeys = (): Promise<readonly string[]> => toArray(scanKeys(getUsesState(node.runtime), ''));

beforeAll(async () => {
  const clusterId = 'uses';
  const staticKey = randomBytes(32);
  const startMs = Date.now();
  const seals = [
    { kind: 'auto', seal: createStaticSeal({ key: new Secret(Buffer.from(staticKey)), random: randomBytes }) },
  ] as const;
  const { signal } = new AbortController();
  const bootstrap = await prepareClusterInitialization({
    clusterId,
    seals,
    nowMs: startMs,
    random: randomBytes,
    signal,
  });
  rootToken = bootstrap.rootToken.revealText();
  const membership = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [] };
  const image = createEmptyMemoryLogImage({ ...membership, autoLeave: false });
  node = await openRecordReplayNode({ directory: folder.path, clusterId, staticKey, image, startMs });
  node.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !node.sealController.isSealed && node.state.appliedIndex > 1, 'the node is initialized');
  flush = createUseFlush(node.runtime, node.consensus);
  await write('sys/mounts/secret', { type: 'kv-v2' });
  await write('sys/auth/approle', { type: 'approle' });
  const all = 'path "*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }';
  await write('sys/policies/acl/all', { policy: `${all}\npath "secret/data/denied" { capabilities = ["deny"] }` });
});

afterAll(async () => {
  await node.close();
  folder.remove();
});

async function toArray<T>(items: AsyncIterable<T>): Promise<readonly T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function createToken(name: string, data: Data = {}): Promise<string> {
  return (await write('auth/token/create', { display_name: name, policies: ['all'], ...data })).auth?.clientToken ?? '';
}

async function createNamespace(name: string): Promise<Scope> {
  return readScope(node.runtime, NamespaceId((await write(`sys/namespaces/${name}`)).data?.['id'] as string));
}

/** Returns the uses of the tokens from `createToken(name)`, which must be one caller. */
async function listUses(name: string): Promise<readonly Use[]> {
  await flush();
  const all = await toArray(iterateCallers(node.runtime, rootNamespace));
  const [caller, ...others] = all.filter(({ displayName }) => displayName === `token-${name}`);
  expect(others).toEqual([]);
  return caller === undefined ? [] : await toArray(iterateUsesOfCaller(node.runtime, caller));
}

const describeUses = (uses: readonly Use[]): readonly string[] =>
  uses
    .map(
      (use) =>
        `${use.capability} ${use.aclPath}${use.isMerged ? '*' : ''}${use.usedSudo ? ' sudo' : ''}${use.isMissing ? ' 404' : ''}`,
    )
    .sort();

function observe(name: string, path: string, scope = rootScope): ObservedUse {
  const token = { ...issuedTokenCodec.initial, id: name, displayName: `token-${name}`, namespace: scope.id };
  return { token, scope, target: { path }, capability: 'read', nowMs: node.runtime.estimateNowMs(0), address: '' };
}

/** Returns a host's read of a built-in path. */
function createHostUse(host: string, path: string, policies: readonly string[] = []): QueuedUse {
  const namespace = rootNamespace;
  const caller = { ...useCallerCodec.initial, id: host, namespace, role: 'hosts-web', entityId: host, policies };
  const lastMs = Math.floor(node.runtime.estimateNowMs(0)) + node.runtime.time.offsetMs;
  return {
    caller,
    tenant: namespace,
    use: { ...storedUseCodec.initial, namespace, path, capability: 'read', lastMs },
    units: 1,
  };
}

async function sweepUses(limits = useLimits): Promise<void> {
  const sweeper = new UseSweeper(node.runtime, limits);
  // The first round only schedules the scan.
  await sweeper.sweep(0, getDeadline());
  for (let round = 0; round < 12; round++) await sweeper.sweep(node.clock.wallMs(), getDeadline());
}

test('records a confirmed read as a use by its holder, and no other revalidated read', async () => {
  for (const name of ['held', 'outdated']) await write(`secret/data/${name}`, { data: { a: 1 } });
  const { etag } = await send(rootToken, 'read', 'secret/data/held');
  const reads = { 'secret/data/held': etag, 'secret/data/outdated': etag };
  await write('sys/revalidate', { holders: [{ token: await createToken('holder'), reads }] });
  expect(await listUses('holder')).toMatchObject([{ aclPath: 'secret/data/held', revision: { version: 1 } }]);
});

test('records the capability and the spelling that the ACL checked, and no refused request', async () => {
  const token = await createToken('kinds');
  for (let at = 0; at < 2; at++) await send(token, 'write', 'secret/data/a', { data: { at } });
  await send(token, 'list', 'secret/metadata');
  await send(token, 'write', 'auth/approle/role/Web');
  await send(token, 'read', 'sys/audit');
  await send(token, 'write', 'auth/token/create', { policies: ['other'] });
  for (const path of ['secret/data/none', 'nowhere/a'])
    await expect(send(token, 'read', path)).rejects.toThrow('not-found');
  await expect(send(token, 'read', 'secret/data/denied')).rejects.toThrow('denied');
  await expect(send(token, 'write', 'secret/data/invalid', { data: 1 })).rejects.toThrow('invalid-input');
  expect(describeUses(await listUses('kinds'))).toEqual([
    'create auth/approle/role/Web',
    'create secret/data/a',
    'list secret/metadata/',
    'read nowhere/a 404',
    'read secret/data/none 404',
    'read sys/audit sudo',
    'update auth/token/create sudo',
    'update secret/data/a',
  ]);
  expect(await toArray(iterateUsesOfPath(node.runtime, rootScope, 'auth/approle/role/web'))).toHaveLength(1);
  expect(readEvidence(node.runtime, rootScope, await flush()).gaps).toEqual([]);
});

test('stores neither tokens, lease IDs nor cubbyhole names, and no path in a key', async () => {
  const token = await createToken('hidden');
  await send(token, 'write', `cubbyhole/private/${token}`, { a: 'b' });
  await send(token, 'write', 'sys/leases/revoke/database/creds/web/AAAAAAAAAAAAAAAAAAAAAAAA');
  for (const path of ['auth/token/lookup/custom', `secret/data/${token}/${token}`])
    await expect(send(token, 'read', path)).rejects.toThrow('not-found');
  expect(describeUses(await listUses('hidden'))).toEqual([
    'create cubbyhole/*',
    'read auth/token/lookup/* 404',
    'read secret/data/* 404',
    'update sys/leases/revoke/database/creds/web/*',
  ]);
  expect((await listKeys()).join()).not.toMatch(/database|hidden/);
});

test('a million reads of one secret cause one write', async () => {
  const use = observe('million', 'secret/data/a');
  node.runtime.uses.record(use);
  await flush();
  const { appliedIndex } = node.state;
  for (let round = 0; round < 10; round++) {
    const repeated = { ...use, nowMs: use.nowMs + round * 5 * minuteMs, address: `127.0.0.${round}` };
    for (let at = 0; at < 100_000; at++) node.runtime.uses.record(repeated, 0);
    await flush();
  }
  expect(await listUses('million')).toHaveLength(1);
  expect(node.state.appliedIndex).toBe(appliedIndex);
});

test('keeps the time of a use within an hour of the last request, across service and batch tokens', async () => {
  const tokens = [await createToken('hourly'), await createToken('hourly', { type: 'batch' })];
  for (let step = 0; step < 16; step++) {
    node.clock.advance(9 * minuteMs);
    await send(tokens[step % 2] ?? '', 'read', 'sys/mounts');
    expect((await listUses('hourly'))[0]?.lastMs).toBeGreaterThan(node.clock.wallMs() - 60 * minuteMs);
  }
});

test('records a new version at once, and ignores reads of older ones', async () => {
  const token = await createToken('versions');
  const read = async (version: number): Promise<number | undefined> => {
    await send(token, 'read', 'secret/data/key', { version });
    return (await listUses('versions'))[0]?.revision?.version;
  };
  for (let at = 0; at < 2; at++) await write('secret/data/key', { data: { at } });
  expect([await read(1), await read(0)]).toEqual([1, 2]);
  const { appliedIndex } = node.state;
  node.runtime.uses.clear();
  expect([await read(1), await read(2), await read(1), node.state.appliedIndex]).toEqual([2, 2, 2, appliedIndex]);
  await send(rootToken, 'delete', 'secret/metadata/key');
  await write('secret/data/key', { data: { again: true } });
  expect(await read(0)).toBe(1);
});

test('records a new value of an unversioned secret, follows a remount, and ends with the mount', async () => {
  const token = await createToken('moved');
  await write('sys/mounts/old', { type: 'kv' });
  for (let at = 0; at < 2; at++) {
    node.clock.advance(minuteMs);
    await write('old/key', { at });
    await send(token, 'read', 'old/key');
    expect((await listUses('moved'))[0]?.revision?.writtenMs).toBeGreaterThanOrEqual(node.clock.wallMs());
  }
  await send(token, 'list', 'old');
  await write('sys/remount', { from: 'old', to: 'new' });
  await sweepExpiredRecords(node.runtime, getDeadline());
  await write('sys/mounts/old', { type: 'kv' });
  await write('old/key', { a: 'b' });
  await send(token, 'list', 'old');
  const uses = await listUses('moved');
  expect(describeUses(uses)).toEqual(['list new/', 'list old/', 'read new/key']);
  for (const path of ['old', 'new']) await send(rootToken, 'delete', `sys/mounts/${path}`);
  await sweepExpiredRecords(node.runtime, getDeadline());
  expect(await listUses('moved')).toEqual([]);
  await sweepUses();
  const kept = (await listKeys()).filter((key) => key.startsWith('use/') && key.endsWith(uses[0]?.caller.id ?? ''));
  expect(kept).toEqual([expect.stringContaining('/(deleted)/')]);
});

test("a login uses its role and its secret ID, as the caller of the token's requests", async () => {
  await write('auth/approle/role/orders');
  const { data: role } = await send(rootToken, 'read', 'auth/approle/role/orders/role-id');
  const { data: secret } = await write('auth/approle/role/orders/secret-id');
  const { auth } = await write('auth/approle/login', { ...role, secret_id: secret?.['secret_id'] });
  await send(auth?.clientToken ?? '', 'read', 'auth/token/lookup-self');
  await flush();
  const [login] = await toArray(iterateUsesOfPath(node.runtime, rootScope, 'auth/approle/login'));
  expect(login).toMatchObject({
    credentialAccessor: secret?.['secret_id_accessor'],
    caller: { role: 'orders', entityId: auth?.entityId },
  });
  expect(describeUses(await toArray(iterateUsesOfCaller(node.runtime, login!.caller)))).toEqual([
    'login auth/approle/login',
    'read auth/token/lookup-self',
  ]);
});

test('old logins with deleted secret IDs merge into one use of their role', async () => {
  await write('sys/auth/jobs', { type: 'approle' });
  await write('auth/jobs/role/job');
  const live = (await write('auth/jobs/role/job/secret-id')).data?.['secret_id_accessor'] as string;
  const use = observe('jobs', 'auth/jobs/login');
  const token = { ...use.token, loginMount: 'jobs', loginRole: 'job' };
  for (const [detail, days] of [
    [live, 30],
    ['older', 20],
    ['old', 10],
    ['recent', 1],
  ] as const)
    node.runtime.uses.record({ ...use, token, capability: 'login', detail, nowMs: use.nowMs - days * dayMs });
  await flush();
  await sweepUses();
  const ages = (await listUses('jobs')).map((one) => [
    one.credentialAccessor,
    Math.round((use.nowMs - one.lastMs) / dayMs),
  ]);
  expect(Object.fromEntries(ages)).toEqual({ [live]: 30, '': 10, recent: 1 });
});

test('a failback does not list lost uses as lost writes', () => {
  const transaction = { facts: usesScenarioFacts, expects: [], idempotency: undefined, restoredIndex: 0 };
  expect(examineLostTransaction(node.runtime, transaction)).toEqual([]);
});

test("a flood of paths merges into its folder, outside the namespace's storage quota", async () => {
  const scope = await createNamespace('paths');
  await write('paths/sys/mounts/kv', { type: 'kv' });
  const readUsage = async (): Promise<unknown> => (await send(rootToken, 'read', 'sys/quotas/namespace/paths')).data;
  const usage = await readUsage();
  for (let at = 0; at < 3_000; at++) node.runtime.uses.record(observe('paths', `kv/many/${at}`, scope));
  await waitUntil(async () => readEvidence(node.runtime, scope, await flush()).gaps.length === 0, 'an empty queue');
  expect(await toArray(iterateUsesBelow(node.runtime, scope, 'kv/many/'))).toHaveLength(1_001);
  expect(describeUses(await toArray(iterateUsesOfPath(node.runtime, scope, 'kv/many/2999')))).toEqual([
    'read kv/many/*',
  ]);
  expect(await readUsage()).toEqual(usage);
});

test('a full share causes a gap only for its tenant, and deleting the namespace removes its records', async () => {
  const noisy = await createNamespace('noisy');
  const quiet = await createNamespace('quiet');
  await flush();
  const { uses } = node.runtime;
  for (let at = 0; at < 100; at++) uses.record(observe(`noisy-${at}`, 'sys/mounts', noisy));
  uses.record(observe('quiet', 'sys/mounts', quiet));
  const { refused } = await storeUseBatch(node.runtime, uses.queue.take(200), { ...useLimits, shareUnits: 1_100 });
  for (const item of refused) uses.queue.drop(item, 'share-full');
  const flushed = await flush();
  expect([noisy, quiet, rootScope].map((scope) => readEvidence(node.runtime, scope, flushed).gaps.length)).toEqual([
    1, 0, 0,
  ]);
  expect(readEvidence(node.runtime, rootScope, flushed, { withDescendants: true }).gaps).toMatchObject([
    { reason: 'share-full' },
  ]);
  expect(await toArray(iterateCallers(node.runtime, noisy.id))).toHaveLength(100 - refused.length);
  await send(rootToken, 'delete', 'sys/namespaces/noisy');
  await waitUntil(async () => {
    node.clock.advance(minuteMs);
    await sweepExpiredRecords(node.runtime, getDeadline());
    return findScope(node.runtime, noisy.id) === undefined;
  }, 'the deletion');
  await sweepUses();
  expect((await listKeys()).join()).not.toContain(noisy.id);
});

test('uses expire after 400 days, or after 100 days with a gap if the share is crowded', async () => {
  for (const days of [402, 399, 99])
    node.runtime.uses.record({ ...observe('aged', `sys/${days}`), nowMs: node.clock.wallMs() - days * dayMs });
  await flush();
  await sweepUses();
  expect(describeUses(await listUses('aged'))).toEqual(['read sys/399', 'read sys/99']);
  expect(await listKeys()).not.toContain('gaps/root');
  await sweepUses({ ...useLimits, shareUnits: 1 });
  expect(describeUses(await listUses('aged'))).toEqual(['read sys/99']);
  expect(await listKeys()).toContain('gaps/root');
});

test('a wrong clock expires no use, and a rewind leaves none in the future', async () => {
  node.runtime.uses.record(observe('early', 'sys/mounts'));
  const early = await listUses('early');
  const byMs = 500 * dayMs;
  node.clock.advance(byMs + dayMs);
  await sweepUses();
  node.runtime.uses.record(observe('late', 'sys/stored'));
  await flush();
  node.runtime.uses.record(observe('late', 'sys/queued'));
  node.clock.setBack(byMs);
  await node.runtime.recordFacts(
    { facts: [toHostFactRecord(node.runtime, { type: 'timeRewound', byMs })], expects: [] },
    getDeadline(),
  );
  expect(await listUses('early')).toEqual(early);
  const agesMs = (await listUses('late')).map(({ lastMs }) => Math.abs(node.clock.wallMs() - lastMs));
  expect(agesMs.map((ageMs) => ageMs < 5 * minuteMs)).toEqual([true, true]);
});

test("gives the same answers from a host's record, from keys of their own, and from both", async () => {
  const { runtime } = node;
  for (const name of ['kept', 'deleted']) await write(`sys/mounts/${name}`, { type: 'kv' });
  await flush();
  // The last host has room for only some of its uses.
  const hostUnitsByName = { 'own-keys': 0, 'one-record': useLimits.hostUnits, both: 4 };
  const record = async (uses: readonly Partial<ObservedUse>[]): Promise<void> => {
    const nowMs = node.clock.wallMs();
    for (const [name, hostUnits] of Object.entries(hostUnitsByName)) {
      const base = observe(name, '');
      const token = { ...base.token, role: 'hosts-web', entityId: name };
      runtime.uses.clear();
      for (const use of uses) runtime.uses.record({ ...base, token, nowMs, ...use });
      await storeUseBatch(runtime, runtime.uses.queue.take(200), { ...useLimits, hostUnits });
    }
  };
  const readAnswers = async (name: string): Promise<readonly (readonly string[])[]> => {
    const callers = (await toArray(iterateCallers(runtime))).filter(({ entityId }) => entityId === name);
    expect(callers).toHaveLength(1);
    const lists = [
      ...callers.map((caller) => iterateUsesOfCaller(runtime, caller)),
      ...['kept/a', 'kept/data/a', 'kept/metadata', 'moved/data/a', 'sys/mounts'].map((path) =>
        iterateUsesOfPath(runtime, rootScope, path),
      ),
      ...['', 'kept/', 'moved/data/'].map((prefix) => iterateUsesBelow(runtime, rootScope, prefix)),
    ];
    const answers = (await Promise.all(lists.map(toArray))).map((uses) =>
      uses.filter(({ caller }) => caller.entityId === name).map((use) => JSON.stringify({ ...use, caller: undefined })),
    );
    const detached = await Promise.all(callers.map((caller) => toArray(iterateDetachedUses(runtime, caller))));
    return [...answers, detached.flat().map(({ mount, path }) => mount + path)].map((one) => one.toSorted());
  };
  const expectSameAnswers = async (count: number): Promise<void> => {
    const expected = await readAnswers('own-keys');
    expect(expected[0]).toHaveLength(count);
    expect(await readAnswers('one-record')).toEqual(expected);
    expect(await readAnswers('both')).toEqual(expected);
  };
  const at = (path: string, version = 1): Partial<ObservedUse> => ({
    target: { path },
    revision: { version, writtenMs: version, stateVersion: version },
  });
  const expired = { ...at('kept/old'), nowMs: node.clock.wallMs() - 402 * dayMs };
  await record([at('kept/a'), expired, at('deleted/a'), at('kept/b'), { ...at('kept/c'), isMissing: true }]);
  await record([at('kept/a', 3), at('kept/a', 2), at('kept/b', 2), { target: { path: 'sys/mounts' } }]);
  await record([{ target: { path: 'kept/' }, capability: 'list' }]);
  await expectSameAnswers(7);
  expect((await listKeys()).filter((key) => key.includes('one-record'))).toEqual(['host/root/one-record']);

  await write('sys/mounts/kept/tune', { options: { version: '2' } });
  await expectSameAnswers(7);
  await write('sys/remount', { from: 'kept', to: 'moved' });
  await send(rootToken, 'delete', 'sys/mounts/deleted');
  await waitUntil(async () => {
    await sweepExpiredRecords(runtime, getDeadline());
    return (await readAnswers('own-keys'))[0]?.length === 6;
  }, 'the deletion');
  await expectSameAnswers(6);
  await sweepUses();
  await expectSameAnswers(5);

  // After a rewind, the write of one use must not move the others into the future.
  const byMs = 500 * dayMs;
  node.clock.advance(byMs);
  await write('sys/policies/acl/tick', { policy: '#' });
  await record([{ target: { path: 'sys/future' } }]);
  await flush();
  node.clock.setBack(byMs);
  await runtime.recordFacts(
    { facts: [toHostFactRecord(runtime, { type: 'timeRewound', byMs })], expects: [] },
    getDeadline(),
  );
  await record([{ target: { path: 'sys/mounts' } }]);
  await expectSameAnswers(6);
});

test('sweeps the record of a host with many uses and long policy names', async () => {
  const policies = Array.from({ length: 100 }, (_, at) => String(at).padEnd(100, 'x'));
  const kept = Array.from({ length: 200 }, (_, at) => createHostUse('wide', `sys/${at}`, policies));
  const detached = createHostUse('wide', 'gone', policies);
  await storeUseBatch(node.runtime, [...kept, { ...detached, use: { ...detached.use, mount: 'gone' } }], useLimits);
  await sweepUses();
  expect(await toArray(iterateDetachedUses(node.runtime, detached.caller))).toMatchObject([{ path: '' }]);
  expect(await toArray(iterateUsesOfCaller(node.runtime, detached.caller))).toHaveLength(kept.length);
});

test('rewrites the records of only a few hosts in one log entry, because each can be large', async () => {
  const hosts = Array.from({ length: 100 }, (_, at) => `fleet-${at}`);
  for (const host of hosts) node.runtime.uses.queue.add(createHostUse(host, 'sys/rotated'));
  await flush();
  const state = getUsesState(node.runtime);
  const byEntry = Map.groupBy(hosts, (host) => state.version(hostUsesPrefix(rootNamespace) + host));
  expect(byEntry.has(0)).toBe(false);
  expect(Math.max(...[...byEntry.values()].map(({ length }) => length))).toBeLessThanOrEqual(20);
});

test('does not read the record of every host again for each change of an impact report', async () => {
  await write('sys/mounts/pruned', { type: 'kv' });
  const paths = Array.from({ length: 30 }, (_, at) => `pruned/${at}`);
  for (const path of paths) await write(path, { data: { a: 1 } });
  const changes = paths.map((path) => ({ operation: 'delete', path }));
  const countReads = async (): Promise<number> => {
    await flush();
    const before = node.state.operations.get;
    await write('sys/access/impact', { changes });
    return node.state.operations.get - before;
  };
  const withoutHosts = await countReads();
  const hosts = Array.from({ length: 100 }, (_, at) => `idle-${at}`);
  for (const host of hosts) node.runtime.uses.queue.add(createHostUse(host, 'sys/unrelated'));
  expect((await countReads()) - withoutHosts).toBeLessThan(10 * hosts.length);
});

test('stores enrollment logins in a cluster that 0.1.0-rc.2 left', async () => {
  const old = await openRestoreTestNode();
  onTestFinished(old.close);
  const { runtime } = old.node;
  const store = async (host: string): Promise<readonly string[] | undefined> => {
    const queued = createHostUse(host, 'sys/mounts');
    const caller = { ...queued.caller, enrollmentLogins: ['login'] };
    await storeUseBatch(runtime, [{ ...queued, caller, use: { ...queued.use, lastMs: 1 } }], useLimits);
    return (await toArray(iterateCallers(runtime, rootNamespace))).find(({ id }) => id === host)?.enrollmentLogins;
  };
  expect(runtime.factVersion).toBe(13);
  expect(await store('first')).toEqual(['login']);
});

test('records a use again after a restore', async () => {
  const old = await openRestoreTestNode();
  onTestFinished(old.close);
  const { runtime, consensus } = old.node;
  const flushOld = createUseFlush(runtime, consensus);
  // Ignore the gap of the restore in the recorded log.
  await flushOld();
  old.node.clock.advance(minuteMs);
  const startMs = old.node.clock.wallMs() - 1_000;
  const read = async (): Promise<unknown> => {
    await old.ask({ operation: 'read', path: 'sys/mounts' });
    const { gaps } = readEvidence(runtime, rootScope, await flushOld());
    const uses = await toArray(iterateUsesOfPath(runtime, rootScope, 'sys/mounts'));
    return [uses.length, ...gaps.filter(({ toMs }) => toMs > startMs).map(({ reason }) => reason)];
  };
  await flushOld();
  const snapshot = await old.save();
  expect(await read()).toEqual([1]);
  await old.restore(snapshot);
  expect(await read()).toEqual([1, 'rollback']);
  for (const request of [{ path: 'sys/access/unused' }, { path: 'sys/access/tighten', data: { policy: 'reader' } }])
    expect(await old.ask({ operation: 'read', ...request })).toHaveProperty('data.evidence.is_complete', false);
});
