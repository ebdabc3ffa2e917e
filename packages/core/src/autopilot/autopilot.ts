import { LogIndex, type NodeId, type Term } from '@lockstep/contract/ids';
import { autopilotBeginMs, autopilotEveryMs, autopilotRetryMs } from '../limits.ts';
import type { MembersView } from '../members/members-view.ts';
import { type ChangeRules, changeOf, defaultRules } from '../members/plan-change.ts';
import type { LeaderAnswer, LeaderAsk } from '../peers/leader-asks.ts';
import type { Raft } from '../raft/raft.ts';
import type { MembershipStep } from '../raft/types.ts';
import type { Clock, Timings } from '../clocks/timings.ts';
import { type ClusterHealth, clusterHealth, type MemberCondition } from './condition.ts';
import type { ReportOf } from './judge-member.ts';
import { type AutopilotStep, nextStep } from './next-step.ts';
import type { AutopilotRules } from './rules.ts';
import { type MembersWatch, watchMembers } from './watch-members.ts';

/** Result of an autopilot step. `dropped` means that the step was never proposed. */
export type StepOutcome =
  | { readonly kind: 'changed'; readonly index: LogIndex }
  | { readonly kind: 'refused' | 'dropped'; readonly text: string }
  | { readonly kind: 'unknown' };

/** Callbacks through which autopilot reads its configuration and reports its steps. */
export interface AutopilotHost {
  /**
   * Returns the current configuration, or undefined if this node is sealed or its state is corrupt. Called on every
   * evaluation.
   */
  readonly rules: () => AutopilotRules | undefined;
  /** Returns whether a learner is eligible for promotion. */
  readonly mayVote: (node: NodeId) => boolean;
  /** Returns the reason why autopilot is paused, or undefined if it is not. */
  readonly heldBy: () => string | undefined;
  /** Requests approval for a step. Must call `proceed` once. An approved step is re-evaluated before it is proposed. */
  readonly begin: (step: AutopilotStep, goOn: (mayBe: boolean) => void) => void;
  /** Reports the outcome of each step passed to `begin`, unless the node stops first. */
  readonly ended: (step: AutopilotStep, outcome: StepOutcome) => void;
}

export interface AutopilotOptions {
  readonly core: Raft;
  readonly clock: Clock;
  readonly timings: Timings;
  readonly host: AutopilotHost;
  readonly view: () => MembersView;
  readonly reportOf: ReportOf;
  readonly change: (ask: LeaderAsk & { readonly kind: 'change' }, done: (answer: LeaderAnswer) => void) => void;
  /** Queues a callback for the next iteration of the driver loop. */
  readonly enter: (run: () => void) => void;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

interface UnderWay {
  readonly step: AutopilotStep;
  readonly term: Term;
  readonly deadlineMs: number;
  readonly isProposed: boolean;
}

/**
 * Promotes stable learners and removes dead members, one change at a time. A step is proposed only if `planNextStep`
 * selects it both before and after approval. Autopilot runs and keeps state only on the leader.
 */
export class Autopilot {
  readonly #options: AutopilotOptions;
  readonly #changeRules: ChangeRules;
  #watch: MembersWatch | undefined;
  #health: ClusterHealth | undefined;
  #underWay: UnderWay | undefined;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: AutopilotOptions) {
    this.#options = options;
    this.#changeRules = defaultRules(options.timings);
  }

  /** Evaluates the members periodically and starts the next step. Call once per tick. */
  tick(): void {
    const { core, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#expire(nowMs);
    if (core.role !== 'leader') return this.#forget();
    if (nowMs - this.#lookedMs < autopilotEveryMs) return;
    this.#lookedMs = nowMs;
    const due = this.#look(nowMs);
    if (due !== undefined && this.#underWay === undefined && nowMs >= this.#restUntilMs) this.#begin(due, nowMs);
  }

  /** Cluster health at the last evaluation. Undefined on followers and while the configuration is unavailable. */
  get health(): ClusterHealth | undefined {
    return this.#health;
  }

  /** Returns each member's health, or undefined on followers and while the configuration is unavailable. */
  conditions(): readonly MemberCondition[] | undefined {
    const { core, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (core.role === 'leader') this.#look(nowMs);
    return this.#watch?.members.map(({ node, ailment, healthyMs, heardMs }) => ({
      node,
      ailment: ailment ?? '',
      term: this.#options.reportOf(node)?.term ?? 0,
      stableMs: healthyMs === undefined ? undefined : Math.round(nowMs - healthyMs),
      unheardMs: Math.round(nowMs - heardMs),
    }));
  }

  /** Updates member health and returns the next step, if any. */
  #look(nowMs: number): AutopilotStep | undefined {
    const { host, view: viewNow, reportOf } = this.#options;
    const rules = host.rules();
    if (rules === undefined) {
      this.#forget();
      return undefined;
    }
    const view = viewNow();
    this.#watch = watchMembers(this.#watch, { view, reportOf, rules }, nowMs);
    this.#health = clusterHealth(
      view.membership,
      this.#watch.members.map(({ node, ailment }) => ({ node, isHealthy: ailment === undefined })),
    );
    if (host.heldBy() !== undefined) return undefined;
    const mayVote = (node: NodeId): boolean => host.mayVote(node);
    return nextStep({ view, watch: this.#watch, rules, changeRules: this.#changeRules, mayVote });
  }

  #forget(): void {
    this.#watch = undefined;
    this.#health = undefined;
  }

  #begin(step: AutopilotStep, nowMs: number): void {
    const { core, host, enter, log } = this.#options;
    const begun = { step, term: core.term, deadlineMs: nowMs + autopilotBeginMs, isProposed: false };
    this.#underWay = begun;
    log('autopilot-step', { step: step.kind, member: step.node, reason: step.reason });
    host.begin(step, (mayBe) => enter(() => this.#goOn(begun, mayBe)));
  }

  #goOn(begun: UnderWay, mayBe: boolean): void {
    if (this.#underWay !== begun) return;
    const { core, clock, change, timings } = this.#options;
    const { step, term } = begun;
    if (!mayBe) return this.#end({ kind: 'dropped', text: 'the step could not be started' });
    if (core.role !== 'leader' || core.term !== term)
      return this.#end({ kind: 'dropped', text: 'this node is no longer the leader' });
    const nowMs = clock.nowMs();
    const due = this.#look(nowMs);
    if (due?.kind !== step.kind || due.node !== step.node || due.membershipIndex !== step.membershipIndex)
      return this.#end({ kind: 'dropped', text: 'the step is no longer needed' });
    const proposed = { ...begun, deadlineMs: nowMs + timings.forwardTimeoutMs, isProposed: true };
    this.#underWay = proposed;
    change(this.#changeFor(step), (answer) => {
      if (this.#underWay === proposed) this.#end(outcomeOf(answer));
    });
  }

  #changeFor({ kind, node, membershipIndex }: AutopilotStep): LeaderAsk & { readonly kind: 'change' } {
    const step: MembershipStep = { kind: kind === 'promote' ? 'add-voter' : 'remove', node };
    const votersMin = kind === 'promote' ? 1 : (this.#options.host.rules()?.votersMin ?? Number.MAX_SAFE_INTEGER);
    const change = changeOf({ steps: [step], members: [] });
    return { kind: 'change', change, ifMembershipIndex: membershipIndex, votersMin: Math.max(1, votersMin) };
  }

  #expire(nowMs: number): void {
    if (this.#underWay === undefined || nowMs < this.#underWay.deadlineMs) return;
    const { isProposed } = this.#underWay;
    this.#end(isProposed ? { kind: 'unknown' } : { kind: 'dropped', text: 'the step timed out before it was proposed' });
  }

  #end(outcome: StepOutcome): void {
    if (this.#underWay === undefined) return;
    const { host, clock, log } = this.#options;
    const { step } = this.#underWay;
    this.#underWay = undefined;
    if (outcome.kind !== 'changed') this.#restUntilMs = clock.nowMs() + autopilotRetryMs;
    const why = outcome.kind === 'refused' || outcome.kind === 'dropped' ? { reason: outcome.text } : {};
    log('autopilot-outcome', { step: step.kind, member: step.node, outcome: outcome.kind, ...why });
    host.ended(step, outcome);
  }
}

function outcomeOf(answer: LeaderAnswer): StepOutcome {
  if (answer.kind === 'changed') return { kind: 'changed', index: LogIndex(answer.index) };
  return answer.kind === 'refused' ? { kind: 'refused', text: answer.text } : { kind: 'unknown' };
}
