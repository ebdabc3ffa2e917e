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
  const listed = members.map(({ node, name }) => ({ node, name, flushedMs: 0 }));
  // Include a rollback or a removal that no node has reported yet.
  const coverage = advanceCoverage(state, { ...history, progress: undefined, members: listed }, nowMs);
  const own = getTenantId(scope);
  const includesAll = withDescendants && own === rootNamespace;
  const stored = (includesAll ? [own, allTenants] : [own]).flatMap((id) =>
    readTenantGaps(state, id, history.rewoundToMs),
  );
  const current = coverage.members.flatMap(({ node, name, flushedMs }) => {
    const unsaved = members.find((member) => member.node === node)?.unsaved;
    if (unsaved === undefined) return [createGap('member-unavailable', flushedMs, nowMs, name)];
    return unsaved.filter(({ tenant }) => includesAll || tenant === '' || tenant === own).map(({ gap }) => gap);
  });
  const startMs = Math.max(coverage.startMs, nowMs - useRetentionMs);
  const gaps = [...coverage.gaps, ...stored, ...current]
    .filter(({ toMs }) => toMs >= startMs)
    // Only the root namespace may learn the names of nodes.
    .map((gap) => ({ ...gap, toMs: Math.min(gap.toMs, nowMs), node: own === rootNamespace ? gap.node : '' }));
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
