// Verifiers report the sequence number of the trust bundle that they hold, so that a rotation can wait for them.
// The PKI and SPIFFE engines store the reports in the same way.
import { hash } from 'node:crypto';
import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, refuseNulls, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { type BundleReport, bundleReportCodec } from './bundle-report.generated.ts';

/** Time after its last recorded report at which a reporter of a trust bundle is forgotten. */
const bundleReportLifetimeMs = 24 * 3_600_000;
/** Maximum reporters of a mount: one for each service account on each node of a large Kubernetes cluster. */
const bundleReportsPerMountMax = 20_000;
/**
 * Maximum reporters of one entity or token, so that it cannot keep others out.
 * The agents of a fleet often share an entity.
 */
export const bundleReportsPerCallerMax = 5_000;
/** Maximum length of a reporter's name, which is that of a DNS name. */
const reporterNameLengthMax = 253;
/** Maximum number of late reporters that a rotation's status names. */
export const lateReportersListedMax = 100;

export type BundleReportFact = { readonly type: 'bundleReported' } & BundleReport;

/** Prefix of the reports. A report's expiry timer has the report's key. */
export const bundleReportPrefix = 'bundle-report/';
/** Prefix of an index that orders the reports by sequence number. */
const indexPrefix = 'bundle-report-index/';
const mountCountKey = 'bundle-report-count';

const getReportKey = ({ callerId, name }: Pick<BundleReport, 'callerId' | 'name'>): string =>
  `${bundleReportPrefix}${callerId}:${name}`;
const getIndexStart = (sequence: number): string => `${indexPrefix}${String(sequence).padStart(16, '0')}/`;
const getIndexKey = (report: BundleReport): string => getIndexStart(report.sequence) + getReportKey(report);
const deriveCallerId = (id: string): string => hash('sha256', id).slice(0, 32);
const getCallerCountKey = (callerId: string): string => `${mountCountKey}/${callerId}`;

function findReport(state: Pick<ReadableState, 'get'>, key: string): BundleReport | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : bundleReportCodec.decode(stored);
}

/** Like {@link findReport}, with a time that can be compared with `call.now`. */
function findRewoundReport(call: Call, key: string): BundleReport | undefined {
  const report = findReport(call.state, key);
  return report && { ...report, timeMs: shiftTimeBack(report.timeMs, call.state.rewoundMs(key)) };
}

export const reporterFields = refuseNulls({
  name: textField({
    description: 'Name of the reporter, such as its host name, if several share one entity',
    default: '',
    max: reporterNameLengthMax,
  }),
});

export const bundleReportFields = {
  ...reporterFields,
  sequence: integerField({ description: 'Sequence number of the trust bundle that the caller holds', required: true }),
};

function requireCaller({ caller }: Call): { readonly callerId: string; readonly callerName: string } {
  assert(caller !== undefined, 'a report needs a token');
  return {
    callerId: deriveCallerId(caller.entityId || caller.tokenId),
    callerName: (caller.identity.entity?.name ?? caller.displayName).slice(0, reporterNameLengthMax).toWellFormed(),
  };
}

/**
 * Records the caller's report. A repeated report is recorded only after half of the stored one's lifetime.
 *
 * @param currentSequence - The sequence number of the mount's bundle.
 * @throws {LockstepError} `invalid-input` for a bundle that does not exist yet, and `failed-precondition` for too many
 *   reporters.
 */
export function writeBundleReport(
  call: Call,
  { sequence, name }: FieldValues<typeof bundleReportFields>,
  currentSequence: number,
): Decision<BundleReportFact> {
  if (!/^[\w.-]*$/.test(name)) throw fieldError('name', 'may have only letters, digits, ".", "-" and "_"');
  if (sequence > currentSequence) throw fieldError('sequence', `must be at most ${currentSequence}, the current one`);
  const { now } = call;
  const { callerId, callerName } = requireCaller(call);
  const before = findRewoundReport(call, getReportKey({ callerId, name }));
  if (before?.sequence === sequence && now < before.timeMs + bundleReportLifetimeMs / 2) return { reply: {} };
  const bounds = [
    { kind: 'below', key: mountCountKey, limit: bundleReportsPerMountMax, owner: 'a mount' },
    { kind: 'below', key: getCallerCountKey(callerId), limit: bundleReportsPerCallerMax, owner: 'one entity or token' },
  ] as const;
  const counters = ignoreConflicts(call.state, 'the bounds are stated expectations');
  const expects = (before === undefined ? bounds : []).map(({ owner, ...bound }) => {
    if (readCounter(counters.get(bound.key)) < bound.limit) return bound;
    throw new LockstepError(
      'failed-precondition',
      `${owner} may have at most ${bound.limit} reporters; one is forgotten a day after its last report`,
    );
  });
  const report = { callerId, name, callerName, sequence, timeMs: now, isForgotten: false };
  return { facts: [{ type: 'bundleReported', ...report }], expects, reply: {} };
}

/** Forgets the caller's report, if there is one. */
export function deleteBundleReport(
  call: Call,
  { name }: FieldValues<typeof reporterFields>,
): Decision<BundleReportFact> {
  const report = findReport(call.state, getReportKey({ ...requireCaller(call), name }));
  return { facts: report === undefined ? [] : [{ type: 'bundleReported', ...report, isForgotten: true }], reply: {} };
}

/** Returns the facts that forget up to `limit` reports of an entity, so that no rotation waits for them. */
export async function buildReportDeletions(
  state: ReadableState,
  entityId: string,
  limit: number,
): Promise<readonly BundleReportFact[]> {
  const callerId = deriveCallerId(entityId);
  if (state.get(getCallerCountKey(callerId)) === undefined) return [];
  const keys = await state.keys({ prefix: getReportKey({ callerId, name: '' }), limit });
  const reports = keys.flatMap((key) => findReport(state, key) ?? []);
  return reports.map((report) => ({ type: 'bundleReported', ...report, isForgotten: true }));
}

/**
 * Handles the timer of the report at `key`. A report that was renewed meanwhile is recorded again, which sets its
 * timer.
 */
export function expireBundleReport(call: Call, key: string): Decision<BundleReportFact> {
  const report = findRewoundReport(call, key);
  if (report === undefined) return { reply: {} };
  const isForgotten = call.now >= report.timeMs + bundleReportLifetimeMs;
  return { facts: [{ type: 'bundleReported', ...report, isForgotten }], reply: {} };
}

export function applyBundleReportFact(state: WritableState, fact: BundleReport): undefined {
  const key = getReportKey(fact);
  const before = findReport(state, key);
  if (before !== undefined) state.delete(getIndexKey(before));
  if (fact.isForgotten) state.delete(key);
  else {
    state.put(key, bundleReportCodec.encode(fact));
    state.put(getIndexKey(fact), emptyValue);
  }
  state.wake(key, fact.isForgotten ? undefined : fact.timeMs + bundleReportLifetimeMs);
  const change = Number(!fact.isForgotten) - Number(before !== undefined);
  for (const countKey of change === 0 ? [] : [mountCountKey, getCallerCountKey(fact.callerId)]) {
    const count = readCounter(state.get(countKey)) + change;
    if (count === 0) state.delete(countKey);
    else state.put(countKey, encodeCounter(count));
  }
  return undefined;
}

/**
 * Reports whether a reporter holds a bundle older than `sequence`.
 * The read is not an expectation, so no stream of reports can make a step of a rotation conflict.
 */
export async function hasLateReporters(state: ReadableState, sequence: number): Promise<boolean> {
  return (await listLateKeys(state, sequence, 1)).length > 0;
}

/** Returns the fields of a rotation's status that count the reporters, and name the first of those below `sequence`. */
export async function describeReporters(state: ReadableState, sequence: number): Promise<JsonObject> {
  const untracked = ignoreConflicts(state, 'reports appear only in the status');
  const keys = await listLateKeys(state, sequence, bundleReportsPerMountMax);
  const listed = keys.slice(0, lateReportersListedMax).flatMap((key) => findReport(untracked, key) ?? []);
  return {
    reporter_count: readCounter(untracked.get(mountCountKey)),
    late_reporter_count: keys.length,
    late_reporters: listed.map((report) => ({
      name: report.name,
      caller: report.callerName,
      sequence: report.sequence,
      time: new Date(report.timeMs).toISOString(),
    })),
  };
}

async function listLateKeys(state: ReadableState, sequence: number, limit: number): Promise<readonly string[]> {
  const end = getIndexStart(sequence);
  const keys = sequence === 0 ? [] : await state.keys({ prefix: indexPrefix, limit });
  return keys.filter((key) => key < end).map((key) => key.slice(end.length));
}
