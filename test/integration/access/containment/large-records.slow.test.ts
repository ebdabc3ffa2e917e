// Background jobs continue although a tenant's records are large, or cannot be revoked.
import { readTokenRecordByValue } from '@lockstep/auth/token/lookup';
import { MountId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { leaseCodec, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { newSweepCursor, sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { ContainmentScanner } from '@lockstep/server/features/access/containment/scanner';
import { clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { buildCsrPem } from '@lockstep/x509/csr.fixture';
import { tryRecordInBatches } from '@lockstep/server/background/batches';
import { afterAll, expect, test } from 'vitest';
import { keyPair } from '../../../support/fleet.fixture.ts';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { createStuckAccount } from './stuck-account.fixture.ts';

const { node, ask, close } = await openRestoreTestNode();
afterAll(close);
const { runtime } = node;
const write = (path: string, data = {}) => ask({ operation: 'write', path, data });
const record = (facts: readonly FactRecord[]) =>
  runtime.recordFacts({ facts, expects: [] }, performance.now() + waitTimeoutMs);
const readStatus = async (principal: string) => (await write('sys/containment/status', { principal })).data;
const scan = () => new ContainmentScanner(runtime).run(new AbortController().signal);
const { factVersion } = runtime;

async function mountPki(path: string): Promise<MountId> {
  await write(`sys/mounts/${path}`, { type: 'pki' });
  await write(`${path}/root/generate/internal`, { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  return MountId(readMountTable(runtime.state(clusterMounts.system)).byPath.get(`${path}/`)?.id ?? '');
}

async function createToken() {
  const token = (await write('auth/token/create')).auth?.clientToken ?? '';
  const state = runtime.state(clusterMounts.token);
  const stored = readTokenRecordByValue(state, Secret.fromText(token)) ?? expect.unreachable();
  return {
    id: stored.id,
    token,
    write: (path: string, data = {}) => node.send({ operation: 'write', path, data, token }),
    contain: async (): Promise<string> =>
      Object((await write('sys/containment/contain', { principal: token })).data?.['containment']).id,
  };
}

/** Stores leases with IDs of 2.9 KB, as a plugin's paths allow. Returns a function that counts the active ones. */
async function createLongLeases(path: string, tokenId: string): Promise<() => number> {
  const lease = { ...leaseCodec.initial, mount: await mountPki(path), tokenId, expiresMs: 2 ** 42 };
  const ids = Array.from({ length: 600 }, (_, at) => `${path}/${'a'.repeat(2900)}/${at}`);
  const mount = rootNamespaceMounts.lease;
  const facts = ids.map((id) => ({
    mount,
    factVersion,
    fact: leaseFacts.encode({ ...lease, type: 'leaseCreated', id }),
  }));
  while (facts.length > 0) await record(facts.splice(0, 200));
  return () => ids.filter((id) => readLease(runtime.state(mount), id)?.isRevoking === false).length;
}

test('revokes leases with long IDs by prefix', async () => {
  const countActive = await createLongLeases('prefix', '');
  await write('sys/leases/revoke-prefix/prefix', { sync: false });
  expect(countActive()).toBe(0);
});

test('cleans up after a token whose leases and cubbyhole keys exceed a log entry', async () => {
  const token = await createToken();
  const countActive = await createLongLeases('dependents', token.id);
  await Promise.all(Array.from({ length: 200 }, (_, at) => token.write(`cubbyhole/${'a'.repeat(500)}${at}`, { a: 1 })));
  await token.write('auth/token/revoke-self');
  const cursor = newSweepCursor();
  while ((await sweepExpiredRecords(runtime, performance.now() + waitTimeoutMs, cursor)).isMore);
  expect(countActive()).toBe(0);
});

test('a credential that cannot be revoked is reported, and delays no other', async () => {
  await mountPki('stuck');
  const first = await createToken();
  const second = await createToken();
  const repair = await createStuckAccount(runtime, 'stuck/', first.token);
  const csr = buildCsrPem({ key: keyPair, commonName: 'web' });
  for (const token of [first, second]) await token.write('stuck/sign-verbatim', { csr, ttl: '1h' });
  const stuck = await first.contain();
  const other = await second.contain();
  try {
    expect([await scan(), await scan(), await scan()]).toEqual([true, false, false]);
    expect(await readStatus(other)).toMatchObject({ containment: { state: 'contained' }, ending: { total: 0 } });
    expect(await readStatus(stuck)).toMatchObject({
      containment: { state: 'ending' },
      ending: { total: 1, counts: { acme_accounts: 1 } },
      waiting: [expect.stringContaining('could not revoke')],
    });
    expect(runtime.jobFailures.list()).toMatchObject([{ job: expect.stringContaining('stuck/'), attempts: 3 }]);
  } finally {
    await repair();
  }
  while (await scan());
  expect(JSON.stringify(await readStatus(stuck))).not.toMatch(/could not revoke|"state":"ending"/);
  expect(runtime.jobFailures.list()).toEqual([]);
});

test('a containment revokes certificates whose names exceed a log entry', async () => {
  await mountPki('names');
  const token = await createToken();
  const csr = buildCsrPem({ key: keyPair, names: { uris: [`https://example.org/${'a'.repeat(15_000)}`] } });
  for (let count = 0; count < 130; count++) await token.write('names/sign-verbatim', { csr, ttl: '1h' });
  const id = await token.contain();
  while (await scan());
  expect(await readStatus(id)).toMatchObject({ ending: { total: 0 }, revoked: { certificates: 130 } });
});

test('a batch records the items beside one whose apply fails', async () => {
  const mount = rootNamespaceMounts.lease;
  const lease = { ...leaseCodec.initial, type: 'leaseCreated', mount: 'none', expiresMs: 2 ** 42 } as const;
  // This ID exceeds the size of a storage key.
  const invalid = 'a'.repeat(4000);
  const ids = ['first', invalid, 'last'];
  const errors = await tryRecordInBatches(runtime, ids, {
    build: (part) => ({ facts: part.map((id) => ({ mount, factVersion, fact: leaseFacts.encode({ ...lease, id }) })) }),
  });
  expect([...errors]).toMatchObject([[invalid, { code: 'internal' }]]);
  for (const id of ['first', 'last']) expect(readLease(runtime.state(mount), id)).toBeDefined();
});
