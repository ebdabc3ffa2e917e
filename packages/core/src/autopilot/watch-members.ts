import type { NodeId, Term } from '@lockstep/contract/ids';
import { autopilotGapMsMax } from '../limits.ts';
import { healthOf, type MembersView } from '../members/members-view.ts';
import { membersOf } from '../raft/membership.ts';
import { ailmentOf, type ReportOf } from './judge-member.ts';
import type { AutopilotRules } from './rules.ts';

/** Member health over one leader's uninterrupted observation period. Times use the leader's monotonic clock. */
export interface MembersWatch {
  readonly term: Term;
  readonly sinceMs: number;
  readonly atMs: number;
  readonly members: readonly WatchedMember[];
}

export interface WatchedMember {
  readonly node: NodeId;
  /** Lower-case reason why the member is unhealthy. Undefined if it is healthy. */
  readonly ailment: string | undefined;
  /** Time since which the member has been continuously healthy. */
  readonly healthyMs: number | undefined;
  /** Time of the last contact, clamped to the start of the history so that unobserved time never counts as downtime. */
  readonly heardMs: number;
}

/**
 * Re-evaluates every member's health. A new term or a long gap between evaluations resets the history, because only
 * time that this leader observed may count.
 */
export function watchMembers(
  before: MembersWatch | undefined,
  of: { readonly view: MembersView; readonly reportOf: ReportOf; readonly rules: AutopilotRules },
  nowMs: number,
): MembersWatch {
  const { view } = of;
  const goesOn = before !== undefined && before.term === view.term && nowMs - before.atMs <= autopilotGapMsMax;
  const sinceMs = goesOn ? before.sinceMs : nowMs;
  const members = membersOf(view.membership).map((node): WatchedMember => {
    const ailment = ailmentOf(node, of);
    const known = goesOn ? before.members.find((member) => member.node === node) : undefined;
    const { silentMs } = healthOf(view, node) ?? {};
    const healthyMs = ailment === undefined ? (known?.healthyMs ?? nowMs) : undefined;
    // A new member's downtime starts when it is first observed.
    const knownMs = known?.heardMs ?? nowMs;
    return { node, ailment, healthyMs, heardMs: Math.max(knownMs, nowMs - (silentMs ?? Number.POSITIVE_INFINITY)) };
  });
  return { term: view.term, sinceMs, atMs: nowMs, members };
}
