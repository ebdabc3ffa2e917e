import type { NodeId } from '@lockstep/contract/ids';
import type { MemberStatusReport } from '../members/member-reports.ts';
import { findMemberHealth, getReplicationLag, type LeaderClusterView } from '../members/members-view.ts';
import { describeInability, omitSealProblems } from '../members/node-problems.ts';
import type { AutopilotRules } from './rules.ts';

/** Returns a member's latest status report, or undefined if it is missing, stale or untrusted. */
export type MemberReportLookup = (node: NodeId) => Pick<MemberStatusReport, 'term' | 'spaceShortage'> | undefined;

/**
 * Returns a lower-case reason why a member is unhealthy, or undefined if it is healthy.
 *
 * Applies the checks of hashicorp/raft-autopilot (last contact, term, log lag). The member must also need no snapshot,
 * and be able to lead and serve once it is unsealed.
 */
export function findUnhealthyReason(
  node: NodeId,
  {
    view,
    getReport,
    rules,
  }: {
    readonly view: LeaderClusterView;
    readonly getReport: MemberReportLookup;
    readonly rules: Pick<AutopilotRules, 'lastContactMs' | 'lagEntriesMax'>;
  },
): string | undefined {
  const health = findMemberHealth(view, node);
  const silentMs = health?.silentMs;
  if (silentMs === undefined) return 'no contact yet';
  if (silentMs > rules.lastContactMs)
    return `last contact was ${silentMs} ms ago; the limit is ${rules.lastContactMs} ms`;
  const report = getReport(node);
  if (report?.spaceShortage === 'receiving') return 'not enough disk space to receive a snapshot; see its log';
  // Every node is catching up for a moment after it starts.
  const problems = omitSealProblems(health?.problems ?? []).filter((listed) => listed !== 'catching-up');
  const problem = describeInability(problems, 'lead');
  if (problem !== undefined) return `it ${problem}`;
  const lag = getReplicationLag(view, node);
  const isWaiting = health?.isBehindLog !== false || health.match === 0 || lag > rules.lagEntriesMax;
  if (isWaiting && getReport(view.leader)?.spaceShortage === 'sending')
    return "the leader has not enough disk space to send it a snapshot; see the leader's log";
  if (health?.isBehindLog !== false) return 'receiving a snapshot';
  if (lag > rules.lagEntriesMax) return `${lag} entries behind; the limit is ${rules.lagEntriesMax}`;
  if (health.match === 0) return 'it has not acknowledged a snapshot or an entry yet';
  if (report === undefined) return 'no recent valid status report';
  if (report.term !== view.term) return `term ${report.term} differs from the leader's term ${view.term}`;
  const servingProblem = describeInability(problems, 'serve');
  return servingProblem && `it ${servingProblem}`;
}
