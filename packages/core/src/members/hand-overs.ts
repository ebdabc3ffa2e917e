import type { NodeId, Term } from '@lockstep/contract/ids';
import { mostAdvanced } from '../driver/leadership.ts';
import { asksWaitingMax } from '../limits.ts';
import type { LeaderAnswer } from '../peers/leader-asks.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock, Timings } from '../clocks/timings.ts';

interface HandOver {
  readonly term: Term;
  /** Transfer target. Undefined until an active voter is found. */
  readonly to: NodeId | undefined;
  readonly deadlineMs: number;
  readonly done: (answer: LeaderAnswer) => void;
}

/** Runs requested leadership transfers on the leader and reports the new leader. */
export class HandOvers {
  readonly #options: { readonly id: NodeId; readonly core: Raft; readonly clock: Clock; readonly timings: Timings };
  #underWay: HandOver[] = [];

  constructor(options: {
    readonly id: NodeId;
    readonly core: Raft;
    readonly clock: Clock;
    readonly timings: Timings;
  }) {
    this.#options = options;
  }

  /**
   * Starts a transfer. If `to` is 0, the target is the most up-to-date active voter, or else the first voter to become
   * active.
   */
  begin(to: NodeId, done: (answer: LeaderAnswer) => void): void {
    const { id, core, clock, timings } = this.#options;
    const { voters } = core.status().membership;
    if (to === id) return done(refusal('no-change', `node ${id} is already the leader`));
    if (to !== 0 && !voters.includes(to)) return done(refusal('not-member', `node ${to} is not a voter`));
    if (to === 0 && voters.every((voter) => voter === id)) return done(nobodyHeard());
    if (this.#underWay.length >= asksWaitingMax)
      return done(refusal('busy', 'too many leadership transfers are pending'));
    const target = to === 0 ? this.#successor() : to;
    if (target !== undefined) core.transferLeader(target);
    // The core aborts a transfer after one election timeout. Allow more time for the new leader to make contact.
    const deadlineMs = clock.nowMs() + 3 * timings.electionTicks * timings.tickMs;
    this.#underWay.push({ term: core.term, to: target, deadlineMs, done });
  }

  /** Completes or expires pending transfers. Call once per tick. */
  expire(): void {
    if (this.#underWay.length === 0) return;
    const { id, core, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#underWay = this.#underWay.flatMap((handOver) => {
      const { term, to, deadlineMs, done } = handOver;
      if (core.term > term && core.leader !== 0 && core.leader !== id) {
        done({ kind: 'handed-over', to: core.leader, term: core.term });
        return [];
      }
      if (nowMs >= deadlineMs) {
        done(to === undefined ? nobodyHeard() : refusal('transfer-failed', `node ${to} did not take over in time`));
        return [];
      }
      const found = to === undefined && core.term === term ? this.#successor() : undefined;
      if (found === undefined) return [handOver];
      core.transferLeader(found);
      return [{ ...handOver, to: found }];
    });
  }

  /** Selects a target, skipping outgoing voters because they would have to transfer leadership again. */
  #successor(): NodeId | undefined {
    const { core } = this.#options;
    const { voters } = core.status().membership;
    return mostAdvanced(core, (node) => voters.includes(node));
  }
}

function nobodyHeard(): LeaderAnswer {
  return refusal('no-target', 'there is no other voter that is reachable');
}

function refusal(reason: (LeaderAnswer & { readonly kind: 'refused' })['reason'], text: string): LeaderAnswer {
  return { kind: 'refused', reason, text };
}
