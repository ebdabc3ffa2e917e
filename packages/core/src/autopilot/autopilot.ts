import { LogIndex, type NodeId, type Term } from '@lockstep/contract/ids';
import type { LeaderClusterView } from '../members/members-view.ts';
import {
  type MembershipChangeRules,
  buildMembershipChange,
  getDefaultMembershipChangeRules,
} from '../members/plan-change.ts';
import type { LeaderResponse, LeaderRequest } from '../peers/leader-messages.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership, MembershipStep } from '../raft/types.ts';
import { isSwitchingRegions } from '../regions/regions.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import { type ClusterHealth, computeClusterHealth, type AutopilotMemberState } from './autopilot-state.ts';
import { planNextAutopilotStep } from './next-step.ts';
import type { AutopilotInput, AutopilotStep } from './step.ts';
import type { AutopilotRules } from './rules.ts';
import { type HealthHistory, updateHealthHistory } from './health-history.ts';

/**
 * Interval between autopilot evaluations. Matches the status report interval (hashicorp/raft-autopilot: two seconds).
 */
export const autopilotIntervalMs = 1_000;
/** How long autopilot waits for a promotion or removal to be approved and written to the audit log. */
export const autopilotApprovalTimeoutMs = 30_000;
/** Delay after a failed autopilot step, so that it is not retried on every evaluation. */
export const autopilotRetryMs = 10_000;
/** Delay after a failed step of a region switch. An operator is waiting, and writes may be slower until it ends. */
const regionSwitchRetryMs = 1_000;

/** Result of a step of autopilot. `dropped` means that the change was never proposed to Raft. */
export type AutopilotStepOutcome =
  | { readonly kind: 'changed'; readonly index: LogIndex }
  | { readonly kind: 'refused' | 'dropped'; readonly text: string }
  | { readonly kind: 'unknown' };

/** Callbacks through which autopilot reads its configuration and reports promotions and removals. */
export interface AutopilotHost {
  /**
   * Returns the current configuration, or undefined if this node is sealed or its state is corrupt. Called on every
   * evaluation.
   */
  readonly rules: () => AutopilotRules | undefined;
  /** Returns whether a member may vote. `byDefault` is the result if no operator has chosen its role. */
  readonly mayVote: (node: NodeId, byDefault: boolean) => boolean;
  /** Returns the reason why autopilot is paused, or undefined if it is not. */
  readonly pauseReason: () => string | undefined;
  /**
   * Requests approval for a step. The implementation must call `proceed` exactly once. Autopilot then
   * checks that the change is still needed before proposing it.
   */
  readonly begin: (step: AutopilotStep, proceed: (isApproved: boolean) => void) => void;
  /** Called with the outcome of each step that was passed to `begin`, unless the node stops first. */
  readonly ended: (step: AutopilotStep, outcome: AutopilotStepOutcome) => void;
}

export interface AutopilotOptions {
  readonly core: Raft;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly host: AutopilotHost;
  readonly membership: () => Membership;
  readonly view: () => LeaderClusterView;
  readonly getReport: AutopilotInput['getReport'];
  readonly change: (
    request: LeaderRequest & { readonly kind: 'change' },
    done: (response: LeaderResponse) => void,
  ) => void;
  readonly transfer: (to: NodeId, done: (response: LeaderResponse) => void) => void;
  /** Queues a callback for the next iteration of the driver loop. */
  readonly enter: (run: () => void) => void;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

interface PendingStep {
  readonly step: AutopilotStep;
  readonly term: Term;
  readonly deadlineMs: number;
  readonly isProposed: boolean;
}

/**
 * Promotes stable learners, removes dead members and switches regions, one step at a time. Runs only on the leader.
 * Before proposing an approved change, autopilot checks that the change is still needed.
 */
export class Autopilot {
  readonly #options: AutopilotOptions;
  readonly #changeRules: MembershipChangeRules;
  #watch: HealthHistory | undefined;
  #health: ClusterHealth | undefined;
  #pending: PendingStep | undefined;
  #lastEvaluationMs = Number.NEGATIVE_INFINITY;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: AutopilotOptions) {
    this.#options = options;
    this.#changeRules = getDefaultMembershipChangeRules(options.timings);
  }

  /** Periodically checks the members' health and starts any promotion or removal that is needed. Call once per tick. */
  tick(): void {
    const { core, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#expire(nowMs);
    if (core.role !== 'leader') return this.#reset();
    if (nowMs - this.#lastEvaluationMs < autopilotIntervalMs && !isSwitchingRegions(this.#options.membership())) return;
    this.#lastEvaluationMs = nowMs;
    const due = this.#evaluate(nowMs);
    if (due !== undefined && this.#pending === undefined && nowMs >= this.#retryAtMs) this.#begin(due, nowMs);
  }

  /** Cluster health at the last evaluation. Undefined on followers and while the configuration is unavailable. */
  get health(): ClusterHealth | undefined {
    return this.#health;
  }

  /** Returns each member's health, or undefined on followers and while the configuration is unavailable. */
  conditions(): readonly AutopilotMemberState[] | undefined {
    const { core, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (core.role === 'leader') this.#evaluate(nowMs);
    return this.#watch?.members.map(({ node, unhealthyReason, healthyMs, lastContactAtMs }) => ({
      node,
      unhealthyReason: unhealthyReason ?? '',
      term: this.#options.getReport(node)?.term ?? 0,
      stableMs: healthyMs === undefined ? undefined : Math.round(nowMs - healthyMs),
      sinceContactMs: Math.round(nowMs - lastContactAtMs),
    }));
  }

  /** Updates member health and returns the next promotion or removal, if any. */
  #evaluate(nowMs: number): AutopilotStep | undefined {
    const { host, view: viewNow, getReport } = this.#options;
    const rules = host.rules();
    if (rules === undefined) {
      this.#reset();
      return undefined;
    }
    const view = viewNow();
    this.#watch = updateHealthHistory(this.#watch, { view, getReport, rules }, nowMs);
    this.#health = computeClusterHealth(
      view.membership,
      this.#watch.members.map(({ node, unhealthyReason }) => ({ node, isHealthy: unhealthyReason === undefined })),
    );
    if (host.pauseReason() !== undefined) return undefined;
    const mayVote = (node: NodeId, byDefault: boolean): boolean => host.mayVote(node, byDefault);
    return planNextAutopilotStep({
      view,
      watch: this.#watch,
      rules,
      changeRules: this.#changeRules,
      mayVote,
      getReport,
    });
  }

  #reset(): void {
    this.#watch = undefined;
    this.#health = undefined;
  }

  #begin(step: AutopilotStep, nowMs: number): void {
    const { core, host, enter, log } = this.#options;
    const pending = { step, term: core.term, deadlineMs: nowMs + autopilotApprovalTimeoutMs, isProposed: false };
    this.#pending = pending;
    log('autopilot-step', { step: step.kind, member: step.node, reason: step.reason });
    host.begin(step, (isApproved) => enter(() => this.#propose(pending, isApproved)));
  }

  #propose(pending: PendingStep, isApproved: boolean): void {
    if (this.#pending !== pending) return;
    const { core, clock, change, transfer, timings } = this.#options;
    const { step, term } = pending;
    if (!isApproved) return this.#end({ kind: 'dropped', text: 'the step could not be started' });
    if (core.role !== 'leader' || core.term !== term)
      return this.#end({ kind: 'dropped', text: 'this node is no longer the leader' });
    const nowMs = clock.nowMs();
    const due = this.#evaluate(nowMs);
    if (due?.kind !== step.kind || due.node !== step.node || due.membershipIndex !== step.membershipIndex)
      return this.#end({ kind: 'dropped', text: 'the step is no longer needed' });
    const proposed = { ...pending, deadlineMs: nowMs + timings.forwardTimeoutMs, isProposed: true };
    this.#pending = proposed;
    const done = (response: LeaderResponse): void => {
      if (this.#pending === proposed) this.#end(toStepOutcome(response, step));
    };
    if (due.kind === 'transfer') transfer(due.node, done);
    else change(this.#buildChangeRequest(due), done);
  }

  #buildChangeRequest(planned: AutopilotStep): LeaderRequest & { readonly kind: 'change' } {
    const { kind, node, membershipIndex } = planned;
    if (planned.change !== undefined)
      return {
        kind: 'change',
        change: buildMembershipChange(planned.change),
        ifMembershipIndex: membershipIndex,
        votersMin: 1,
      };
    const step: MembershipStep = { kind: kind === 'promote' ? 'add-voter' : 'remove', node };
    const votersMin = kind === 'promote' ? 1 : (this.#options.host.rules()?.votersMin ?? Number.MAX_SAFE_INTEGER);
    const change = buildMembershipChange({ steps: [step], members: [] });
    return { kind: 'change', change, ifMembershipIndex: membershipIndex, votersMin: Math.max(1, votersMin) };
  }

  #expire(nowMs: number): void {
    if (this.#pending === undefined || nowMs < this.#pending.deadlineMs) return;
    const { isProposed } = this.#pending;
    this.#end(
      isProposed ? { kind: 'unknown' } : { kind: 'dropped', text: 'the step timed out before it was proposed' },
    );
  }

  #end(outcome: AutopilotStepOutcome): void {
    if (this.#pending === undefined) return;
    const { host, clock, log } = this.#options;
    const { step } = this.#pending;
    this.#pending = undefined;
    const retryMs = step.kind === 'transfer' || step.change !== undefined ? regionSwitchRetryMs : autopilotRetryMs;
    if (outcome.kind !== 'changed') this.#retryAtMs = clock.nowMs() + retryMs;
    const details = outcome.kind === 'refused' || outcome.kind === 'dropped' ? { reason: outcome.text } : {};
    log('autopilot-outcome', { step: step.kind, member: step.node, outcome: outcome.kind, ...details });
    host.ended(step, outcome);
  }
}

function toStepOutcome(response: LeaderResponse, step: AutopilotStep): AutopilotStepOutcome {
  if (response.kind === 'transferred') return { kind: 'changed', index: step.membershipIndex };
  if (response.kind === 'changed') return { kind: 'changed', index: LogIndex(response.index) };
  return response.kind === 'refused' ? { kind: 'refused', text: response.text } : { kind: 'unknown' };
}
