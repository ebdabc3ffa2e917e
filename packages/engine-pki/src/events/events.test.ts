import type { EngineEvent } from '@lockstep/contract/engine-event';
import type { ReadableState } from '@lockstep/contract/state';
import { expect, test } from 'vitest';
import { pki } from '../engine.ts';
import { expiryScanStorageKey } from '../keys.ts';
import { expiryScanBatchSizeMax } from './scan-expiry.ts';
import { issue, type TestPkiMount, createTestPkiMount, buildTestRoleFields } from '../pki-mount.fixture.ts';

const hour = 3600_000;
const config = 'config/expiry-events';
const open = (): Promise<TestPkiMount> => createTestPkiMount({ root: { ttl: '700h' }, role: { max_ttl: '600h' } });
const names = (events: readonly EngineEvent[] = []): unknown[] => events.map(({ metadata }) => metadata?.['name']);

async function step(
  mount: TestPkiMount,
  afterMs: number,
  state = mount.state.readable,
): Promise<readonly EngineEvent[]> {
  mount.advance(afterMs);
  expect(mount.state.due(mount.nowMs())).toContain(expiryScanStorageKey);
  const decision = (await pki.due?.(mount.call({ state }), expiryScanStorageKey)) ?? expect.unreachable();
  expect(mount.record(decision).kind).toBe('applied');
  return decision.events ?? [];
}

test('reports a certificate once, unless it is revoked, expired or filtered out by role', async () => {
  const mount = await open();
  await mount.request('write', 'roles/other', buildTestRoleFields({}));
  for (const ttl of ['1h', '10h', '30h']) await issue(mount, { common_name: `${ttl}.example.com`, ttl });
  await issue(mount, { common_name: 'other.example.com', ttl: '10h' }, 'issue/other');
  const { serial_number } = await issue(mount, { common_name: 'revoked.example.com', ttl: '10h' });
  await mount.request('write', 'revoke', { serial_number });
  await mount.request('write', config, { certificate_notice: '24h', roles: 'web' });
  expect(names(await step(mount, 2 * hour))).toEqual(['10h.example.com']);
  expect(await step(mount, 4 * hour)).toEqual([]);
  expect(names(await step(mount, hour))).toEqual(['30h.example.com']);
  await mount.request('write', config, { certificate_notice: 0 });
  expect(mount.state.due(mount.nowMs() + hour)).not.toContain(expiryScanStorageKey);
});

test('scan steps are bounded and skip certificates outside the notice period', async () => {
  const mount = await open();
  const count = expiryScanBatchSizeMax + 20;
  for (let at = 0; at < count; at++) await issue(mount, { common_name: `n${at}.example.com`, ttl: '30h' });
  await mount.request('write', config, { certificate_notice: '24h' });
  let read = 0;
  const keys: ReadableState['keys'] = (range) => {
    read += range.limit;
    return mount.state.readable.keys(range);
  };
  expect(await step(mount, 0, { ...mount.state.readable, keys })).toEqual([]);
  const first = await step(mount, 7 * hour);
  const all = names([...first, ...(await step(mount, 1_000))]);
  expect([first.length <= expiryScanBatchSizeMax, all.length, new Set(all).size]).toEqual([true, count, count]);
  expect(await step(mount, hour, { ...mount.state.readable, keys })).toEqual([]);
  expect(read).toBeLessThan(10);
});

test('an issuer is reported daily until it expires', async () => {
  const mount = await open();
  await mount.request('write', config, { issuer_notice: '100h' });
  const counts = [];
  for (const hours of [0, 601, 1, 23, 100]) counts.push((await step(mount, hours * hour)).length);
  expect(counts).toEqual([0, 1, 0, 1, 0]);
});

test('emits an event only for the first revocation', async () => {
  const mount = await open();
  const { serial_number } = await issue(mount, { common_name: 'a.example.com' });
  const first = await mount.decide('write', 'revoke', { serial_number });
  expect(first.events).toMatchObject([{ type: 'pki/revoke', metadata: { serial_number, role: 'web' } }]);
  mount.record(first);
  expect((await mount.decide('write', 'revoke', { serial_number })).events).toBeUndefined();
});
