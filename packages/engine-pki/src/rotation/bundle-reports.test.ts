import type { Caller } from '@lockstep/contract/engine';
import { type EngineHarness, harnessCaller } from '@lockstep/contract/try-engine';
import {
  bundleReportFields,
  writeBundleReport,
  bundleReportsPerCallerMax,
  lateReportersListedMax,
} from '@lockstep/x509/bundle-reports';
import { parseFields } from '@lockstep/contract/fields';
import { expect, test } from 'vitest';
import { pkiFacts } from '../facts.generated.ts';
import { dayMs, issueLeaf, read, readIssuerId, TestNamespace } from './rotation.fixture.ts';

const readSequence = async (mount: EngineHarness): Promise<number> =>
  Number((await read(mount, 'trust-bundle'))['sequence']);

const report = (mount: EngineHarness, sequence: number, name = 'web-1'): Promise<unknown> =>
  mount.request('write', 'trust-bundle/report', { sequence, name });

/** Passes `days` in steps of half a day, while a verifier keeps reporting one bundle. */
async function passWithReports(
  space: TestNamespace,
  mount: EngineHarness,
  sequence: number,
  days: number,
): Promise<void> {
  for (let step = 0; step < 2 * days; step++) {
    await report(mount, sequence);
    await space.pass(dayMs / 2);
  }
}

/** Returns a root of 12 days at the time of its scheduled activation. A reporter lacks its successor. */
async function openDelayedRoot(): Promise<{ space: TestNamespace; root: EngineHarness; oldId: string; old: number }> {
  const space = new TestNamespace();
  const root = await space.mountRoot(12);
  const oldId = await readIssuerId(root);
  const old = await readSequence(root);
  await passWithReports(space, root, old, 8);
  return { space, root, oldId, old };
}

test('names a late reporter, and activates soon after it has the new root', async () => {
  const { space, root, oldId, old } = await openDelayedRoot();
  expect(await read(root, 'rotation')).toMatchObject({
    issuer_id: oldId,
    next_step_time: '2030-01-10T00:00:00Z',
    delayed_by: expect.stringContaining('late reporters'),
    reporter_count: 1,
    late_reporters: [{ name: 'web-1', caller: 'trial', sequence: old }],
  });
  await report(root, await readSequence(root));
  await space.pass(60_000);
  expect(await readIssuerId(root)).not.toBe(oldId);
});

test('issues certificates while it waits, and stops waiting at three quarters of the lifetime', async () => {
  const { space, root, oldId, old } = await openDelayedRoot();
  await passWithReports(space, root, old, 0.5);
  expect((await issueLeaf(root)).notAfterMs).toBe(Date.UTC(2030, 0, 13));
  expect(await readIssuerId(root)).toBe(oldId);
  await passWithReports(space, root, old, 0.5);
  expect(await readIssuerId(root)).not.toBe(oldId);
});

test.each([
  ['taint', { issuer_ref: 'default' }],
  ['activate', {}],
])('does not delay %s, even by reports that arrive before its commit', async (command, fields) => {
  const { root, oldId, old } = await openDelayedRoot();
  const decision = await root.decide('write', `rotation/${command}`, fields);
  await report(root, old - 1);
  await report(root, old, 'web-2');
  expect(root.record(decision).kind).toBe('applied');
  expect(await readIssuerId(root)).not.toBe(oldId);
});

test("an intermediate CA waits for its own mount's reporters", async () => {
  const space = new TestNamespace();
  await space.mountRoot();
  const child = await space.mountChild('child', 'root', 12);
  const oldId = await readIssuerId(child);
  await passWithReports(space, child, await readSequence(child), 8.5);
  expect(await read(child, 'rotation')).toMatchObject({ issuer_id: oldId, late_reporter_count: 1 });
});

test('a reporter is late again after a restore', async () => {
  const { root } = await openDelayedRoot();
  await report(root, await readSequence(root));
  root.markRollback();
  expect(await read(root, 'rotation')).toMatchObject({ late_reporter_count: 1 });
});

test('records only changes, and forgets a silent reporter without a trace', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const fields = { sequence: await readSequence(root) };
  await root.request('write', 'trust-bundle/report', fields);
  await space.pass(dayMs / 2 - 1);
  expect((await root.decide('write', 'trust-bundle/report', fields)).facts).toEqual([]);
  await space.pass(dayMs / 2 + 1);
  expect(await root.call().state.keys({ prefix: 'bundle-report', limit: 1 })).toEqual([]);
});

function reportAs(mount: EngineHarness, caller: Partial<Caller>, fields: { sequence: number; name: string }): void {
  const call = mount.call({ caller: { ...harnessCaller, ...caller } });
  const { facts = [], expects = [] } = writeBundleReport(
    call,
    parseFields(bundleReportFields, fields).values,
    Infinity,
  );
  mount.record({ facts: facts.map((fact) => pkiFacts.encode(fact)), expects, reply: {} });
}

test('a caller replaces and deletes the reports of its entity, and no others', async () => {
  const { root, old } = await openDelayedRoot();
  const fields = { sequence: await readSequence(root), name: 'web-1' };
  reportAs(root, { tokenId: 'first', entityId: 'host' }, { ...fields, sequence: old });
  reportAs(root, { tokenId: 'second', entityId: 'host' }, fields);
  reportAs(root, { tokenId: 'third' }, fields);
  expect(await read(root, 'rotation')).toMatchObject({ reporter_count: 3, late_reporter_count: 1 });
  for (const name of ['web-1', 'web-1']) await root.request('delete', 'trust-bundle/report', { name });
  expect(await read(root, 'rotation')).toMatchObject({ reporter_count: 2, late_reporter_count: 0 });
});

test('limits the reporters of one caller, and the names in the status', async () => {
  const { root } = await openDelayedRoot();
  for (let n = 1; n < bundleReportsPerCallerMax; n++) reportAs(root, {}, { sequence: 1, name: `copy-${n}` });
  await expect(report(root, 1, 'another')).rejects.toThrow('one entity or token may have at most 5000 reporters');
  await report(root, 2);
  reportAs(root, { entityId: 'other' }, { sequence: 1, name: 'another' });
  const status = await read(root, 'rotation');
  expect(status['late_reporter_count']).toBe(bundleReportsPerCallerMax + 1);
  expect(status['late_reporters']).toHaveLength(lateReportersListedMax);
});

test.each([
  [{ sequence: 2 ** 52 }, 'sequence must be at most'],
  [{ sequence: null }, 'sequence'],
  [{}, 'sequence'],
  [{ sequence: 0, name: 'a/b' }, 'name may have only'],
])('refuses the report %j', async (fields, message) => {
  await expect(new TestNamespace().mount('pki').request('write', 'trust-bundle/report', fields)).rejects.toThrow(
    message,
  );
});
