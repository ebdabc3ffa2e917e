// Says how far a report can trust the record of uses. "No recorded use" means "not used" only in a period for which
// the record is complete.
//
// - A member's *progress* (`flushedMs`) is the time before which each use that it served is stored, or lies in a
//   stored gap.
// - A *gap* is a period in which uses may be missing, with a reason such as a crash or a full queue. It concerns the
//   whole cluster, or one tenant. docs/reference/access-reports.md lists the reasons.
// - The *coverage* is the replicated record of the start of recording, each member's progress, and the gaps of the
//   whole cluster (`apply/inventory/coverage.ts`).
// - The *evidence* is what a report states about its period: a start, and the gaps since. It combines the coverage,
//   the tenant's stored gaps, and what the members could not store when the report asked them to flush.
// - A *rollback* is a restore, a forced recovery or a promotion. It loses uses, and so adds a gap.
// - A *rewind* sets the cluster time back, and loses no use. A stored time may then lie in the future, so it is
//   corrected when it is read. Earlier times stay, because all older uses would otherwise look older than they are.
import { rootNamespace } from '@lockstep/contract/ids';
import { advanceCoverage, createGap, mergeGaps, readTenantGaps } from '../../../../apply/inventory/coverage.ts';
import type { CoverageReported, Gap } from '../../../../apply/inventory/facts.generated.ts';
import { allTenants } from '../../../../apply/inventory/keys.ts';
import { useRetentionMs } from '../../../../apply/inventory/limits.ts';
import { getRollbackId } from '../../../../apply/last-rollback.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import { getTenantId, type Scope } from '../../../../request/scope.ts';
import type { UnsavedGap } from '../../../../request/inventory/use-queue.ts';
import { getRewoundToMs, getUsesState } from './read-uses.ts';

type Runtime = Pick<StateReader, 'state' | 'time' | 'rollback' | 'restoredMs'>;

/** `UnsavedGap.tenant` of a gap that concerns every namespace. */
const everyTenant = '';
/** `Gap.node` of a gap that names no node. */
const unnamedNode = '';
/** A placeholder for the progress of a listed member. `advanceCoverage` replaces it with the stored progress. */
const unreportedProgressMs = 0;

/** The period that the record of uses covers. Times are in milliseconds since the Unix epoch. */
export interface UseEvidence {
  /** The start of the record or of its retention, whichever is later. */
  readonly startMs: number;
  /** The periods in which uses may be missing, in the order of their start. They may overlap. */
  readonly gaps: readonly Gap[];
}

/** The outcome of asking all members to store their uses. */
export interface MemberFlush {
  /** The cluster time afterwards. */
  readonly nowMs: number;
  /** Each member, with the periods whose uses it could not store. `unsaved` is undefined if it gave no result. */
  readonly members: readonly {
    readonly node: number;
    readonly name: string;
    readonly unsaved: readonly UnsavedGap[] | undefined;
  }[];
}

/**
 * Asks all members to store the uses that they served before the call, and waits until this node has applied them.
 * Concurrent calls share one query.
 *
 * @throws {LockstepError} If no leader confirms the read. A member's failure is part of the result.
 */
export type FlushMembers = () => Promise<MemberFlush>;

/**
 * Returns the evidence for the uses in a namespace, and for those of its callers.
 *
 * @param withDescendants - In the root namespace, also lists the gaps of all others.
 *   Any other namespace shares its gaps with its descendants.
 */
export function readEvidence(
  runtime: Runtime,
  scope: Scope,
  { nowMs, members }: MemberFlush,
  { withDescendants = false }: { readonly withDescendants?: boolean } = {},
): UseEvidence {
  const state = getUsesState(runtime);
  const history = describeHistory(runtime);
  const tenant = getTenantId(scope);
  const isRoot = tenant === rootNamespace;
  const includesAllTenants = withDescendants && isRoot;

  // The gaps of the whole cluster. Advancing the coverage adds a rollback or a removal that no node has reported yet.
  const listed = members.map(({ node, name }) => ({ node, name, flushedMs: unreportedProgressMs }));
  const coverage = advanceCoverage(state, { ...history, progress: undefined, members: listed }, nowMs);

  // The stored gaps of single tenants.
  const tenantGaps = (includesAllTenants ? [tenant, allTenants] : [tenant]).flatMap((id) =>
    readTenantGaps(state, id, history.rewoundToMs),
  );

  // The gaps that are not stored: each member's own, or the time since its progress if it did not answer.
  const isRelevant = (unsaved: UnsavedGap): boolean =>
    includesAllTenants || unsaved.tenant === everyTenant || unsaved.tenant === tenant;
  const memberGaps = coverage.members.flatMap(({ node, name, flushedMs }) => {
    const unsaved = members.find((member) => member.node === node)?.unsaved;
    if (unsaved === undefined) return [createGap('member-unavailable', flushedMs, nowMs, name)];
    return unsaved.filter(isRelevant).map(({ gap }) => gap);
  });

  const startMs = Math.max(coverage.startMs, nowMs - useRetentionMs);
  const gaps = [...coverage.gaps, ...tenantGaps, ...memberGaps]
    .filter(({ toMs }) => toMs >= startMs)
    // Only the root namespace may learn the names of nodes.
    .map((gap) => ({ ...gap, toMs: Math.min(gap.toMs, nowMs), node: isRoot ? gap.node : unnamedNode }));
  return { startMs, gaps: mergeGaps(gaps) };
}

/** Returns the last rollback and the last rewind, which apply cannot read. */
export function describeHistory(runtime: Runtime): Pick<CoverageReported, 'rollbackId' | 'rollbackMs' | 'rewoundToMs'> {
  return {
    rollbackId: getRollbackId(runtime),
    rollbackMs: runtime.rollback.timeMs,
    rewoundToMs: getRewoundToMs(runtime),
  };
}
