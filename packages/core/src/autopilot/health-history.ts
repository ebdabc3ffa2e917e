import type { NodeId, Term } from '@lockstep/contract/ids';
import { gapBetweenAutopilotChecksMsMax } from '../limits.ts';
import { findMemberHealth, type LeaderClusterView } from '../members/members-view.ts';
import { listMemberIds } from '../raft/membership.ts';
import { findUnhealthyReason, type MemberReportLookup } from './member-health.ts';
import type { AutopilotRules } from './rules.ts';

/** The health of each member, as tracked by the current leader. Times use the leader's monotonic clock. */
export interface HealthHistory {
  readonly term: Term;
  readonly sinceMs: number;
  readonly atMs: number;
  readonly members: readonly MemberHealthRecord[];
}

export interface MemberHealthRecord {
  readonly node: NodeId;
  /** Lower-case reason why the member is unhealthy. Undefined if it is healthy. */
  readonly unhealthyReason: string | undefined;
  /** Time since which the member has been continuously healthy. */
  readonly healthyMs: number | undefined;
  /**
   * Time of the last message from the member. It is never earlier than the time at which this leader began monitoring,
   * so that unmonitored time does not count as downtime.
   */
  readonly lastContactAtMs: number;
}

/**
 * Re-evaluates every member's health. Discards the history after a term change or a long gap between checks, because
 * this node was not monitoring the members during that time.
 */
export function updateHealthHistory(
  before: HealthHistory | undefined,
  options: { readonly view: LeaderClusterView; readonly getReport: MemberReportLookup; readonly rules: AutopilotRules },
  nowMs: number,
): HealthHistory {
  const { view } = options;
  const isContinuous =
    before !== undefined && before.term === view.term && nowMs - before.atMs <= gapBetweenAutopilotChecksMsMax;
  const sinceMs = isContinuous ? before.sinceMs : nowMs;
  const members = listMemberIds(view.membership).map((node): MemberHealthRecord => {
    const unhealthyReason = findUnhealthyReason(node, options);
    const known = isContinuous ? before.members.find((member) => member.node === node) : undefined;
    const { silentMs } = findMemberHealth(view, node) ?? {};
    const healthyMs = unhealthyReason === undefined ? (known?.healthyMs ?? nowMs) : undefined;
    // For a newly seen member, use the current time as its last contact.
    const knownMs = known?.lastContactAtMs ?? nowMs;
    return {
      node,
      unhealthyReason,
      healthyMs,
      lastContactAtMs: Math.max(knownMs, nowMs - (silentMs ?? Number.POSITIVE_INFINITY)),
    };
  });
  return { term: view.term, sinceMs, atMs: nowMs, members };
}
