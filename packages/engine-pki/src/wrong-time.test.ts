// A PKI mount whose cluster time was ahead, and is set back.
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expiredCasMax } from '@lockstep/x509/ca-time';
import { expect, test } from 'vitest';
import { expiryScanStorageKey, rotationStorageKey } from './keys.ts';
import { getStringField } from './pki-mount.fixture.ts';
import {
  dayMs,
  describeCrl,
  getSerial,
  issueLeaf,
  listIds,
  read,
  readIssuerId,
  readRoots,
  TestNamespace,
} from './rotation/rotation.fixture.ts';

const yearsMs = 1461 * dayMs;
const errorsMs = [60_000, 9 * 3600_000, yearsMs];

async function openRoot(): Promise<{ space: TestNamespace; root: EngineHarness; id: string }> {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  return { space, root, id: await readIssuerId(root) };
}

test.each(
  errorsMs.flatMap(
    (ms) =>
      [
        [ms, false],
        [ms, true],
      ] as const,
  ),
)(
  'after an error of %i ms and a tidy, the CRL (auto_rebuild: %s) is current and has every revocation',
  async (ms, auto_rebuild) => {
    const { space, root, id } = await openRoot();
    await root.request('write', 'config/crl', { auto_rebuild });
    const leaves = [await issueLeaf(root), await issueLeaf(root), await issueLeaf(root)];
    const revoke = (at: number) => root.request('write', 'revoke', { serial_number: leaves[at]?.serial });
    const readNumber = async () => BigInt(/CRL Number: *\s+(\w+)/.exec(await describeCrl(root, id))?.[1] ?? '');
    const expectRevoked = async (count: number): Promise<void> => {
      const crl = getStringField(await read(root, 'issuer/default/crl'), 'crl');
      const roots = await readRoots(root);
      space.verify(await issueLeaf(root), roots, crl);
      for (const leaf of leaves.slice(0, count)) expect(() => space.verify(leaf, roots, crl)).toThrow('revoked');
    };
    await revoke(0);
    await space.jump(ms);
    await revoke(1);
    await root.request('write', 'tidy', {
      tidy_cert_store: true,
      tidy_revoked_certs: true,
      tidy_expired_issuers: true,
    });
    await space.pass(1000);
    expect(await describeCrl(root, id)).toContain(getSerial(leaves[0]?.certificate));
    const number = await readNumber();
    await space.rewind(ms);
    await expectRevoked(2);
    expect(await readNumber()).toBeGreaterThan(number);
    await revoke(2);
    await root.request('read', 'crl/rotate');
    await expectRevoked(3);
  },
);

test('deletes an expired key within an hour after the time is stable', async () => {
  const { space, root } = await openRoot();
  await space.jump(yearsMs);
  await space.pass(2 * dayMs);
  expect(await listIds(root, 'keys')).toHaveLength(2);
  expect(root.state.wakesAt(rotationStorageKey)).toBe(space.nowMs + 3600_000);
  root.stabilize();
  await space.pass(3600_000);
  expect(await listIds(root, 'keys')).toHaveLength(1);
});

test('keeps a bounded number of short-lived CAs during a gap, and the one from before it', async () => {
  const { space, root, id } = await openRoot();
  await space.jump(yearsMs);
  await root.request('write', 'roles/web', { max_ttl: '4s' });
  await root.request('write', 'config/rotation', { ttl: '12s' });
  await root.request('write', 'rotation/start');
  for (let step = 0; step < 40; step++) await space.pass(12_000);
  expect((await listIds(root, 'issuers')).length).toBeLessThanOrEqual(expiredCasMax + 3);
  await space.rewind(yearsMs);
  expect(await readIssuerId(root)).toBe(id);
});

test('revokes and deletes the misdated CAs a week after the rewind', async () => {
  const { space, root, id } = await openRoot();
  const child = await space.mountChild('child', 'root', 18);
  const roots = await readRoots(child);
  await space.jump(31 * dayMs);
  const [misdated] = (await issueLeaf(child)).chain;
  await space.rewind(31 * dayMs);
  expect([await readRoots(root), await readRoots(child)]).toEqual([roots, roots]);
  await space.pass(7 * dayMs);
  await space.pass(60_000);
  expect(await listIds(root, 'issuers')).toEqual([id]);
  expect(await listIds(child, 'issuers')).toHaveLength(2);
  for (const mount of [root, child]) expect(await listIds(mount, 'keys')).toHaveLength(1);
  expect(await describeCrl(root, id)).toContain(getSerial(misdated));
});

test('returns to the true root if the rewind was the error', async () => {
  const { space, root, id } = await openRoot();
  await space.rewind(yearsMs);
  space.verify(await issueLeaf(root), await readRoots(root));
  await space.jump(yearsMs);
  expect(await readIssuerId(root)).toBe(id);
});

test.each(errorsMs)('a taint under an error of %i ms keeps its grace period, also below the root', async (ms) => {
  const { space, root, id } = await openRoot();
  const child = await space.mountChild('child', 'root', 18);
  const [tainted] = await readRoots(root);
  const childId = await readIssuerId(child);
  await space.jump(ms);
  await root.request('write', 'rotation/taint', { issuer_ref: id, grace_period: '10m' });
  await space.rewind(ms);
  expect(await readIssuerId(root)).not.toBe(id);
  expect(await readIssuerId(child)).not.toBe(childId);
  expect(await readRoots(child)).toContain(tainted);
  await space.pass(600_000);
  expect(await readRoots(child)).not.toContain(tainted);
  expect(await read(child, `issuer/${childId}`)).toMatchObject({ revoked: true });
  space.verify(await issueLeaf(child), await readRoots(child));
});

test('forgets a reporter a day after its report', async () => {
  const { space, root } = await openRoot();
  await space.jump(yearsMs);
  await root.request('write', 'trust-bundle/report', { sequence: 1 });
  await space.rewind(yearsMs);
  await space.pass(dayMs);
  expect(await read(root, 'rotation')).toMatchObject({ reporter_count: 0 });
});

test('the expiry scan reports what the wrong time made it skip', async () => {
  const { space, root } = await openRoot();
  await issueLeaf(root);
  await root.request('write', 'config/expiry-events', { certificate_notice: '21d', issuer_notice: '61d' });
  await space.jump(yearsMs);
  await space.rewind(yearsMs);
  expect((await root.engine.due?.(root.call(), expiryScanStorageKey))?.events).toHaveLength(2);
});

test('a taint without a grace period leaves no cross certificate that a rewind could put into a chain', async () => {
  const { root, id } = await openRoot();
  await root.request('write', 'rotation/taint', { issuer_ref: id, grace_period: 0 });
  expect(await listIds(root, 'issuers')).toHaveLength(2);
});

test.each(errorsMs)(
  'lists the certificates that were issued under an error of %i ms, until they are revoked',
  async (ms) => {
    const { space, root } = await openRoot();
    const list = async (after: unknown = '') =>
      (await root.request('list', 'certs/detailed', { misdated: true, role: 'web', limit: 1, after })).data;
    await issueLeaf(root);
    await space.jump(ms);
    const serials = [(await issueLeaf(root)).serial, (await issueLeaf(root)).serial].toSorted();
    await space.rewind(ms);
    await space.pass(45_000);
    await issueLeaf(root);
    const first = await list();
    expect([first?.['keys'], (await list(first?.['next_after']))?.['keys']].flat()).toEqual(serials);
    for (const serial_number of serials) await root.request('write', 'revoke', { serial_number });
    await expect(list()).rejects.toMatchObject({ code: 'not-found' });
  },
);
