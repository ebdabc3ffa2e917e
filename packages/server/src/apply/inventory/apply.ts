import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import { rootNamespace } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { advanceCoverage, mergeGaps, readTenantGaps } from './coverage.ts';
import {
  coverageCodec,
  type CoverageReported,
  gapListCodec,
  type StoredCaller,
  storedCallerCodec,
  type StoredUse,
  storedUseCodec,
  type UsesFact,
  type UsesRecorded,
} from './facts.generated.ts';
import { HostRecord, HostRecords } from './host-uses.ts';
import {
  allTenants,
  callerIndexPrefix,
  callerKey,
  coverageKey,
  hostUsesRoot,
  namespaceIndexPrefix,
  parseCallerId,
  shareKey,
  tenantGapsKey,
  usePrefix,
} from './keys.ts';
import { usePools } from './limits.ts';
import {
  combineUses,
  countCallerUnits,
  countUseUnits,
  getUsePool,
  placeUse,
  readStoredCaller,
  readStoredUse,
} from './records.ts';

export function applyUsesFact(state: WritableState, fact: UsesFact, at: FactApplyContext): JsonObject | undefined {
  switch (fact.type) {
    case 'recordingStarted':
      state.put(coverageKey, coverageCodec.encode({ ...coverageCodec.initial, startMs: at.timeMs }));
      return undefined;
    case 'usesRecorded':
      return { refused: recordUses(state, fact) };
    case 'usesRemoved':
      for (const key of fact.keys) removeKey(state, key);
      return undefined;
    case 'coverageReported':
      return reportCoverage(state, fact, at.timeMs);
    default:
      return fact satisfies never;
  }
}

/** Stores a batch of uses. Returns the indexes, counted across all callers, of the uses that exceed the limits. */
function recordUses(state: WritableState, { callers, limits }: UsesRecorded): readonly number[] {
  const refused: number[] = [];
  // A caller's record is larger than its uses, so it is written once for all of them.
  const counted = new Map<string, StoredCaller>();
  const hosts = new HostRecords(state);
  const all = callers.flatMap(({ caller, tenant, uses }) => uses.map((use) => ({ caller, tenant, use })));
  for (const [position, { caller, tenant, use }] of all.entries()) {
    assert(caller !== undefined && limits !== undefined, 'usesRecorded must include the callers and the limits');
    const item = { caller, tenant, use };
    const host = hosts.open(caller);
    if (host?.place(item, limits) !== undefined) {
      addUnits(state, tenant, host.put(item));
      continue;
    }
    const placed = placeUse(state, item, limits, counted.get(caller.id));
    if (placed === undefined) refused.push(position);
    else if (placed.stored === undefined) {
      state.put(placed.key, storedUseCodec.encode(placed.use));
      state.put(callerIndexPrefix(caller.id) + placed.key, emptyValue);
      const before = counted.get(caller.id) ?? readStoredCaller(state, caller.id) ?? { caller, tenant, counts: [] };
      counted.set(caller.id, countUse(state, before, placed.use, 1));
    } else state.put(placed.key, storedUseCodec.encode(combineUses(placed.stored, placed.use)));
  }
  for (const [id, stored] of counted) state.put(callerKey(id), storedCallerCodec.encode(stored));
  for (const [key, host] of hosts.byKey) {
    const value = host.encodeIfChanged();
    if (value !== undefined) state.put(key, value);
  }
  return refused;
}

function removeKey(state: WritableState, key: string): void {
  const host = key.startsWith(hostUsesRoot) ? new HostRecord(state, key) : undefined;
  if (host?.tenant !== undefined) addUnits(state, host.tenant, -host.units);
  const use = key.startsWith(usePrefix) ? readStoredUse(state, key) : undefined;
  state.delete(key);
  if (use === undefined) return;
  const callerId = parseCallerId(key);
  const stored = readStoredCaller(state, callerId);
  assert(stored !== undefined, 'a use must have a caller');
  state.delete(callerIndexPrefix(callerId) + key);
  const after = countUse(state, stored, use, -1);
  if (after.counts.some((count) => count !== 0)) state.put(callerKey(callerId), storedCallerCodec.encode(after));
}

/**
 * Updates the counts of a tenant, and returns the caller's new record without writing it.
 * It deletes a caller without uses.
 */
function countUse(state: WritableState, stored: StoredCaller, use: StoredUse, change: 1 | -1): StoredCaller {
  const { caller, tenant } = stored;
  assert(caller !== undefined, "a caller's record must include the caller");
  const changed = getUsePool(use);
  const counts = Object.values(usePools).map((pool) => (stored.counts[pool] ?? 0) + (pool === changed ? change : 0));
  const isFirst = stored.counts.length === 0;
  const isLast = counts.every((count) => count === 0);
  const indexKey = namespaceIndexPrefix(caller.namespace) + caller.id;
  if (isFirst) state.put(indexKey, emptyValue);
  if (isLast) for (const key of [indexKey, callerKey(caller.id)]) state.delete(key);
  const units = countUseUnits(use) + (isFirst || isLast ? countCallerUnits(caller) : 0);
  addUnits(state, tenant, change * units);
  return { ...stored, counts };
}

/** Changes the size that counts toward a tenant's share. */
function addUnits(state: WritableState, tenant: string, units: number): void {
  if (units === 0) return;
  for (const key of listTotals(tenant).map(shareKey)) {
    const total = readCounter(state.get(key)) + units;
    if (total === 0) state.delete(key);
    else state.put(key, encodeCounter(total));
  }
}

function reportCoverage(state: WritableState, report: CoverageReported, nowMs: number): undefined {
  const coverage = advanceCoverage(state, report, nowMs);
  const shared = [...coverage.gaps];
  for (const { tenant, gap } of report.gaps) {
    assert(gap !== undefined, 'coverageReported must include each gap');
    if (tenant === '') shared.push(gap);
    else
      for (const id of listTotals(tenant)) {
        const gaps = mergeGaps([...readTenantGaps(state, id, report.rewoundToMs), gap]);
        state.put(tenantGapsKey(id), gapListCodec.encode({ gaps }));
      }
  }
  state.put(coverageKey, coverageCodec.encode({ ...coverage, gaps: mergeGaps(shared) }));
}

/** Returns the IDs under which a tenant's units and gaps are stored. */
function listTotals(tenant: string): readonly string[] {
  return tenant === rootNamespace ? [tenant] : [tenant, allTenants];
}
