// The periods for which the record of uses is complete.
import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import { type Coverage, coverageCodec, type CoverageReported, type Gap, gapListCodec } from './facts.generated.ts';
import { coverageKey, tenantGapsKey } from './keys.ts';

/** Maximum length of a list of gaps. Beyond it, the two closest gaps merge. Apply depends on it. */
export const gapsMax = 64;

type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;

/** Why uses may be missing. docs/reference/access-reports.md explains each reason. */
export type GapReason =
  | 'before-record'
  | 'unclean-stop'
  | 'worker-lost'
  | 'member-removed'
  | 'member-unavailable'
  | 'rollback'
  | 'backlog'
  | 'overload'
  | 'share-full'
  | 'forwarded'
  | 'untraced-copy'
  | 'several';

export function createGap(reason: GapReason, fromMs: number, toMs: number, node = ''): Gap {
  return { reason, fromMs: Math.min(fromMs, toMs), toMs, node };
}

/** Returns the coverage after a node's report at `nowMs`, without the gaps that the report lists. */
export function advanceCoverage(state: PointState, report: Omit<CoverageReported, 'gaps'>, nowMs: number): Coverage {
  const { rollbackId, progress, members: listed } = report;
  const before = readCoverage(state, report.rewoundToMs) ?? {
    startMs: nowMs,
    rollbackId,
    members: [],
    gaps: [createGap('before-record', 0, nowMs)],
  };
  const gaps = [...before.gaps];
  let { members } = before;
  if (before.rollbackId !== rollbackId) {
    const fromMs = members.length === 0 ? before.startMs : Math.min(...members.map(({ flushedMs }) => flushedMs));
    gaps.push(createGap('rollback', fromMs, report.rollbackMs));
    members = members.map((member) => ({ ...member, flushedMs: report.rollbackMs }));
  }
  if (listed.length > 0) {
    const known = new Map(members.map((member) => [member.node, member]));
    for (const { node, name, flushedMs } of members)
      if (!listed.some((member) => member.node === node))
        gaps.push(createGap('member-removed', flushedMs, nowMs, name));
    // A new member starts at the leader's previous report, because it served no request before that.
    const flushedMs = known.get(progress?.node ?? 0)?.flushedMs ?? before.startMs;
    members = listed.map((member) => known.get(member.node) ?? { ...member, flushedMs });
  }
  if (progress !== undefined) members = [...members.filter(({ node }) => node !== progress.node), progress];
  return { startMs: before.startMs, rollbackId, members, gaps: mergeGaps(gaps) };
}

/** Returns at most `gapsMax` gaps that cover all given ones, in the order of their start. */
export function mergeGaps(gaps: readonly Gap[]): readonly Gap[] {
  const merged: Gap[] = [];
  for (const gap of gaps.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const at = merged.findLastIndex(({ reason, toMs }) => reason === gap.reason && toMs >= gap.fromMs);
    const overlapping = merged[at];
    if (overlapping === undefined) merged.push(gap);
    else merged[at] = joinGaps(overlapping, gap);
  }
  while (merged.length > gapsMax) {
    const distances = merged.map((gap, at) => (merged[at + 1]?.fromMs ?? Number.POSITIVE_INFINITY) - gap.toMs);
    const at = distances.indexOf(Math.min(...distances));
    merged.splice(at, 2, merged.slice(at, at + 2).reduce(joinGaps));
  }
  return merged;
}

export function joinGaps(a: Gap, b: Gap): Gap {
  return {
    reason: a.reason === b.reason ? a.reason : ('several' satisfies GapReason),
    fromMs: Math.min(a.fromMs, b.fromMs),
    toMs: Math.max(a.toMs, b.toMs),
    node: a.node === b.node ? a.node : '',
  };
}

/** Returns undefined before the record has started. `rewoundToMs` is the time that the last rewind set. */
export function readCoverage(state: PointState, rewoundToMs: number): Coverage | undefined {
  const bytes = state.get(coverageKey);
  if (bytes === undefined) return undefined;
  const { startMs, rollbackId, members, gaps } = coverageCodec.decode(bytes);
  const rewind = { byMs: state.rewoundMs(coverageKey), toMs: rewoundToMs };
  return {
    startMs: correctEnd(startMs, rewind),
    rollbackId,
    members: members.map((member) => ({ ...member, flushedMs: correctStart(member.flushedMs, rewind) })),
    gaps: gaps.map((gap) => correctGap(gap, rewind)),
  };
}

export function readTenantGaps(state: PointState, tenant: string, rewoundToMs: number): readonly Gap[] {
  const key = tenantGapsKey(tenant);
  const rewind = { byMs: state.rewoundMs(key), toMs: rewoundToMs };
  return gapListCodec.decode(state.get(key) ?? emptyValue).gaps.map((gap) => correctGap(gap, rewind));
}

/**
 * The rewinds since a record was written. Unlike an expiry, a past time changes only if it now lies in the future.
 * Moving all times back would make everything that was used before the clock's error look unused.
 */
interface Rewind {
  readonly byMs: number;
  readonly toMs: number;
}

/** Corrects a stored time after a rewind, by capping it at the time that the rewind set. */
function correctEnd(timeMs: number, { byMs, toMs }: Rewind): number {
  return byMs === 0 ? timeMs : Math.min(timeMs, toMs);
}

function correctStart(timeMs: number, { byMs, toMs }: Rewind): number {
  return timeMs > toMs ? shiftTimeBack(timeMs, byMs) : timeMs;
}

function correctGap(gap: Gap, rewind: Rewind): Gap {
  const toMs = Math.max(correctEnd(gap.toMs, rewind), gap.toMs - rewind.byMs);
  return { ...gap, fromMs: correctStart(gap.fromMs, rewind), toMs };
}
