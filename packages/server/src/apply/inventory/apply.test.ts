import { LogIndex, TimeMs } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { MemoryState } from '@lockstep/contract/memory-state';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { applyUsesFact } from './apply.ts';
import { createGap, mergeGaps, readCoverage, gapsMax } from './coverage.ts';
import {
  type CoverageReported,
  coverageReportedCodec,
  type StoredUse,
  storedUseCodec,
  type UseCaller,
  useCallerCodec,
  type UsesFact,
} from './facts.generated.ts';
import { readHostUses } from './host-uses.ts';
import { usePrefix } from './keys.ts';

const limits = { poolSizes: [2, 2, 2, 2, 2, 1, 10], shareUnits: 100, hostUnits: 4 };
let state: MemoryState;

beforeEach(() => {
  state = new MemoryState();
});

function apply(fact: UsesFact, timeMs = 1): JsonObject | undefined {
  return state.transact(1, (writable) =>
    applyUsesFact(writable, fact, { index: LogIndex(1), timeMs: TimeMs(timeMs), factVersion: 7 }),
  );
}

/** Returns whether the use was stored. */
function record(fields: Partial<StoredUse>, tenant = 'root', id = tenant): boolean {
  const use = { ...storedUseCodec.initial, namespace: tenant, mount: 'kv', capability: 'read', ...fields };
  const callers = [{ caller: { ...useCallerCodec.initial, id, namespace: tenant }, tenant, uses: [use] }];
  return JSON.stringify(apply({ type: 'usesRecorded', callers, limits })) === '{"refused":[]}';
}

const listUseEntries = (): ReturnType<MemoryState['entries']> =>
  state.entries().filter(([key]) => key.startsWith(usePrefix));
const listUses = (): readonly StoredUse[] => listUseEntries().map(([, value]) => storedUseCodec.decode(value));
const listPaths = (): readonly string[] =>
  listUses()
    .map(({ path, isMerged }) => path + (isMerged ? '*' : ''))
    .sort();
const countStored = (tenant: string, path: string): number =>
  Array.from({ length: 200 }).filter((_, at) => record({ path }, tenant, tenant + at)).length;
const report = (timeMs: number, fields: Partial<CoverageReported>): unknown =>
  apply({ type: 'coverageReported', ...coverageReportedCodec.initial, ...fields }, timeMs);
const member = (node: number, flushedMs = 0) => ({ node, name: `n${node}`, flushedMs });

test("merges a caller's further paths into their folder, and then into the mount", () => {
  for (const path of ['a/1', 'a/2', 'a/3', 'a/4', 'b/1', 'c/1', 'a/1']) record({ path });
  expect(listPaths()).toEqual(['*', 'a/*', 'a/1', 'a/2']);
});

test('keeps room for secrets after floods of missing paths, built-in paths, events and logins', () => {
  for (const kind of [{ isMissing: true }, { mount: '' }, { capability: 'subscribe' }])
    for (let at = 0; at < 50; at++) record({ path: `sys/${at}/a`, ...kind });
  for (let at = 0; at < 50; at++) record({ path: 'login', capability: 'login', detail: String(at) });
  record({ path: 'real' });
  expect(listPaths()).toEqual(expect.arrayContaining(['real', 'sys/*', 'login*']));
});

test('limits a flood of callers to the share of its tenant, and leaves room for the others', () => {
  // A caller and its use take one unit each.
  expect(['a', 'b', 'c', 'root'].map((tenant) => countStored(tenant, 'x'))).toEqual([25, 12, 6, 50]);
});

test('counts the size of long paths against the share', () => {
  countStored('a', 'x'.repeat(4_000));
  expect(listUses().filter(({ isMerged }) => !isMerged)).toHaveLength(2);
});

test('keeps the latest time and the newest revision, in whichever order the nodes report them', () => {
  const revision = { version: 1, writtenMs: 1, stateVersion: 9 };
  record({ lastMs: 20, address: 'late', revision: { version: 7, writtenMs: 5, stateVersion: 8 } });
  record({ lastMs: 10, address: 'early', revision });
  expect(listUses()).toMatchObject([{ lastMs: 20, address: 'late', revision }]);
});

test('leaves no key after all uses are removed', () => {
  for (const path of ['a/1', 'x'.repeat(900), 'a/3', 'b/1'])
    for (const tenant of ['root', 'a']) record({ path }, tenant);
  const keys = listUseEntries().map(([key]) => key);
  apply({ type: 'usesRemoved', keys: [...keys, ...keys] });
  expect(state.entries()).toEqual([]);
});

describe("a host's record", () => {
  const host = { ...useCallerCodec.initial, id: 'host', namespace: 'root', role: 'hosts-web', entityId: 'e' };
  const linkedEntities = ['inviter', 'e'].map((entityId) => ({
    entityId,
    namespace: 'root',
    isHandedOver: entityId !== 'e',
  }));
  const service = { ...host, id: 'service', role: 'service-orders', entityId: 'orders', linkedEntities };
  const recordAs = (caller: UseCaller, paths: readonly string[], hostUnits = limits.hostUnits): void => {
    const uses = paths.map((path) => ({ ...storedUseCodec.initial, namespace: 'root', mount: 'kv', path }));
    apply({ type: 'usesRecorded', callers: [{ caller, tenant: 'root', uses }], limits: { ...limits, hostUnits } });
  };
  const listKeys = (): readonly string[] => state.entries().map(([key]) => key);
  const listHostPaths = (): readonly string[] => readHostUses(state.readable, 'host/root/e').map(({ use }) => use.path);

  test('has the uses of the host and of its services', () => {
    recordAs(host, ['a', 'a']);
    recordAs(service, ['b']);
    expect([listKeys(), listHostPaths()]).toEqual([
      ['host/root/e', 'share/root'],
      ['a', 'b'],
    ]);
  });

  test('leaves further uses to their own keys, and counts toward the share until it is removed', () => {
    recordAs(service, ['a', 'b', 'c', 'd']);
    expect([listHostPaths(), listPaths()]).toEqual([['a', 'b', 'c'], ['d']]);
    apply({ type: 'usesRemoved', keys: ['host/root/e', ...listUseEntries().map(([key]) => key)] });
    expect(listKeys()).toEqual([]);
  });

  test('does not repeat a use from before the upgrade, or one that a node records with the earlier limits', () => {
    recordAs(service, ['old'], 0);
    recordAs(service, ['old', 'new']);
    recordAs(service, ['new'], 0);
    expect([listHostPaths(), listPaths()]).toEqual([['new'], ['old']]);
  });
});

test('adds a gap for a removed member, even if it never reported', () => {
  apply({ type: 'recordingStarted' });
  report(10, { progress: member(1, 10), members: [member(1)] });
  report(20, { progress: member(1, 20), members: [member(1), member(2)] });
  report(30, { progress: member(1, 30), members: [member(1)] });
  expect(readCoverage(state.readable, 0)?.gaps).toEqual([createGap('member-removed', 10, 30, 'n2')]);
});

test("adds one gap for a rollback, from the slowest member's progress", () => {
  apply({ type: 'recordingStarted' });
  report(10, { progress: member(2, 10) });
  report(20, { progress: member(1, 20) });
  for (const node of [1, 2]) report(60, { progress: member(node, 60), rollbackId: '7/50', rollbackMs: 50 });
  expect(readCoverage(state.readable, 0)?.gaps).toEqual([createGap('rollback', 10, 50)]);
});

test('a rewind corrects only the times that it leaves in the future', () => {
  apply({ type: 'recordingStarted' }, 5);
  const gaps = [createGap('overload', 10, 20), createGap('overload', 1_030, 1_040)].map((gap) => ({ tenant: '', gap }));
  report(1_045, { progress: member(1, 1_045), gaps });
  state.rewinds = [{ version: 2, fromMs: 1_050, toMs: 50 }];
  expect(readCoverage(state.readable, 50)).toMatchObject({
    startMs: 5,
    members: [member(1, 45)],
    gaps: [createGap('overload', 10, 20), createGap('overload', 30, 50)],
  });
});

test('merged gaps are bounded in number, and cover every original gap', async () => {
  const gap = fc
    .tuple(fc.constantFrom('overload', 'rollback'), fc.nat(100_000), fc.nat(300))
    .map(([reason, fromMs, lengthMs]) => createGap(reason, fromMs, fromMs + lengthMs));
  await fc.assert(
    fc.property(fc.array(gap, { minLength: 2 * gapsMax }), (gaps) => {
      const merged = mergeGaps(gaps);
      expect(merged.length).toBeLessThanOrEqual(gapsMax);
      expect(
        gaps.filter((one) => !merged.some(({ fromMs, toMs }) => fromMs <= one.fromMs && one.toMs <= toMs)),
      ).toEqual([]);
    }),
    { numRuns: 30 },
  );
});
