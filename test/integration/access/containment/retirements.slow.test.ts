import { readContainmentCounter } from '@lockstep/auth/token/containment/records';
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import { principalRetiredCodec, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { examineLostTransaction } from '@lockstep/server/features/cluster/regions/failback/lost-transaction';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { rootNamespace } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { RetirementScanner } from '@lockstep/server/features/access/containment/retirement-scanner';
import { getStore, toFactRecord } from '@lockstep/server/features/access/containment/store';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { stabilizeTime } from '../../../support/stable-time.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import {
  findHost,
  HostMachine,
  prepareForServices,
  requireToken,
} from '../../workloads/hosts/enrolled-host.fixture.ts';

const dayMs = 86_400_000;
const snapshotPath = 'sys/storage/raft/snapshot';
const orders = derivePrincipal(rootNamespace, 'login', 'orders');

/** Starts a node with the service `orders`, which runs on the host `web-1`. */
async function startSite() {
  const init = { secret_shares: 1, secret_threshold: 1 };
  const cluster = await TestCluster.create({ isInProcess: true, settings: { seal: { type: 'shamir' } }, init });
  onTestFinished(() => cluster.close());
  await cluster.open();
  await cluster.initialize();
  const node = cluster.first;
  const root = node.client;
  await unseal(node);
  await prepareForServices(node);
  const { runtime } = node;
  const place = (hosts: string) => root.write('sys/services/orders', { owner: 'shop', runs_on: { hosts } });
  await place('web');
  const host = await HostMachine.enroll(node, 'web-1');
  const logIn = (jwt: string) =>
    node.call('POST', 'auth/spiffe/login', { token: '', body: { role: 'service-orders', jwt } });
  /** Obtains an SVID and a token of the service. The result returns the statuses of their next uses. */
  const obtain = async (): Promise<() => Promise<readonly number[]>> => {
    const mint = { token: await host.logIn(), body: { audience: 'lockstep', workload: { name: 'orders' } } };
    const svid = JSON.parse((await node.call('POST', 'spiffe/role/hosts-web/mintjwt', mint)).text).data.token;
    const token = requireToken(await logIn(svid));
    return async () => [
      (await logIn(svid)).status,
      (await node.call('GET', 'auth/token/lookup-self', { token })).status,
    ];
  };
  const save = async () => {
    const { bytes } = await root.call('GET', snapshotPath);
    return async (): Promise<readonly string[]> => {
      const { status, text } = await root.call('POST', snapshotPath, { body: bytes });
      expect(status, text).toBe(200);
      return JSON.parse(text).warnings ?? [];
    };
  };
  const revoke = {
    'removed host': () => root.write('sys/hosts/groups/web/remove', { name: 'web-1' }),
    'deleted service': () => node.data('DELETE', 'sys/services/orders'),
    'moved service': () => place('other'),
  };
  return { node, root, runtime, host, place, obtain, save, revoke };
}

async function unseal(node: TestNode): Promise<void> {
  const root = node.client;
  await root.write('sys/unseal', { key: getAt(node.initResponse, 'keys.0') });
  await node.until('the unseal', async () => (await root.status('GET', 'sys/mounts')) === 200);
}

describe.each(['removed host', 'deleted service', 'moved service'] as const)('the credentials of a %s', (kind) => {
  test('stay revoked after repeated restores', async () => {
    const { node, host, obtain, save, revoke } = await startSite();
    const use = await obtain();
    const restore = await save();
    await revoke[kind]();
    for (const _ of [1, 2]) {
      expect(await restore()).toEqual([]);
      expect(await use()).toEqual([403, 403]);
    }
    if (kind !== 'removed host') return expect(await (await obtain())()).toEqual([200, 200]);
    expect((await host.tryLogIn()).status).not.toBe(200);
    expect(await findHost(node, 'web-1')).toMatchObject({ state: 'revoked' });
    await revoke[kind]();
    expect((await (await HostMachine.enroll(node, 'web-1')).tryLogIn()).status).toBe(200);
  });
});

test('a restore that brings back a namespace keeps its containments, which count toward the limit throughout', async () => {
  const { node, root, runtime, save } = await startSite();
  const countBlocks = (): number => readContainmentCounter(runtime.state(clusterMounts.token), 'blocks/*');
  const body = { password: 'correct horse' };
  const logIn = () => node.call('POST', 'team/auth/userpass/login/alice', { token: '', body });
  await root.write('sys/namespaces/team');
  await root.write('team/sys/auth/userpass', { type: 'userpass' });
  await root.write('team/auth/userpass/users/alice', body);
  const principal = JSON.parse((await logIn()).text).auth.entity_id;
  const restore = await save();
  await root.write('team/sys/containment/contain', { principal });
  await node.data('DELETE', 'sys/namespaces/team');
  await expect.poll(() => readContainmentCounter(runtime.state(clusterMounts.token), 'retirements/*')).toBe(1);
  expect(countBlocks()).toBe(3);
  await restore();
  await root.write('team/auth/userpass/users/alice', body);
  expect((await logIn()).status).toBe(403);
  await expect
    .poll(async () => await root.status('POST', 'team/sys/containment/status', { body: { principal } }))
    .toBe(200);
  await new RetirementScanner(runtime).run(new AbortController().signal);
  expect(countBlocks()).toBe(3);
});

test.each(['removed host', 'deleted service'] as const)('a rewind revives no SVID of a %s', async (kind) => {
  const { node, root, runtime, place, obtain, revoke } = await startSite();
  const use = await obtain();
  await revoke[kind]();
  await place('web');
  node.advance(40 * dayMs);
  await expect.poll(() => runtime.confirmRead(performance.now() + waitTimeoutMs)).toBeGreaterThan(Date.now() + dayMs);
  for (const _ of ['revocation', 'expiry']) await new RetirementScanner(runtime).run(new AbortController().signal);
  node.clockErrorMs = -40 * dayMs;
  await withProofFile(node.config.dataDirectory, (key) => root.write('sys/time/rewind', { key }));
  // The SPIFFE mount returns to the key that signed the SVID.
  await expect.poll(async () => (await use())[0]).toBeOneOf([200, 403]);
  expect(await use()).toEqual([403, 403]);
});

test("a failback repeats the revocation of a service's credentials, once", async () => {
  const { runtime, obtain } = await startSite();
  const retirement = {
    ...principalRetiredCodec.initial,
    principal: orders,
    tenant: rootNamespace,
    retiredMs: Date.now(),
  };
  const fact = tokenFacts.encode({ ...retirement, type: 'principalRetired', allowsLaterLinks: true });
  const facts = [{ mount: clusterMounts.token, factVersion: runtime.factVersion, fact }];
  const lost = { facts, expects: [], idempotency: undefined, restoredIndex: 0 };
  const listRepeated = () => examineLostTransaction(runtime, lost).flatMap(({ repeat }) => repeat ?? []);
  const use = await obtain();
  await runtime.recordFacts({ facts: listRepeated(), expects: [] });
  expect([await use(), await (await obtain())(), listRepeated()]).toEqual([[403, 403], [200, 200], []]);
});

test('a removed host stays removed in a restore after its retirement has expired', async () => {
  const { node, runtime, host, save, revoke } = await startSite();
  const count = (): number => readContainmentCounter(runtime.state(clusterMounts.token), 'retirements/*');
  const restore = await save();
  await revoke['removed host']();
  await restore();
  expect(count()).toBeGreaterThan(0);
  node.advance(33 * dayMs);
  await stabilizeTime(node, runtime);
  await expect.poll(count).toBe(0);
  await restore();
  expect((await host.tryLogIn()).status).toBe(400);
});

test('a forced restore that needs key shares keeps more blocks than a log entry holds, after a key rotation', async () => {
  const { node, root, runtime, obtain, revoke } = await startSite();
  const use = await obtain();
  const { bytes } = await root.call('GET', snapshotPath);
  await root.write('sys/rotate');
  const principals = Array.from({ length: 2_400 }, (_, at) => `:s:${at}`.padEnd(2_000, '-'));
  const common = { ...principalRetiredCodec.initial, type: 'principalRetired' } as const;
  for (let at = 0; at < principals.length; at += 600) {
    const facts = principals.slice(at, at + 600).map((principal) => toFactRecord(runtime, { ...common, principal }));
    await runtime.recordFacts({ facts, expects: [] });
  }
  await revoke['deleted service']();
  expect(await root.status('POST', `${snapshotPath}-force`, { body: bytes })).toBe(200);
  await node.until('the seal', () => root.read<boolean>('sys/seal-status', 'sealed'));
  await unseal(node);
  expect(principals.filter((one) => !findRetirement(getStore(runtime), one))).toEqual([]);
  expect(await use()).toEqual([403, 403]);
});

test('the SVID of a service that a restore has lost does not log in to its successor on other hosts', async () => {
  const { node, root, host, save } = await startSite();
  const restore = await save();
  await root.write('sys/services/lost', { owner: 'shop', runs_on: { hosts: 'web' } });
  const mint = { token: await host.logIn(), body: { audience: 'lockstep', workload: { name: 'lost' } } };
  const jwt = JSON.parse((await node.call('POST', 'spiffe/role/hosts-web/mintjwt', mint)).text).data.token;
  await restore();
  await root.write('sys/services/lost', { owner: 'shop', runs_on: { hosts: 'other' } });
  const login = await node.call('POST', 'auth/spiffe/login', { token: '', body: { role: 'service-lost', jwt } });
  expect(login.status).toBe(403);
});
