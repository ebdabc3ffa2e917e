import type { NodeId, Term } from '@lockstep/contract/ids';
import { pendingAdminRequestsMax } from '../limits.ts';
import type { LeaderResponse } from '../peers/leader-messages.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import { describeUnableMembers, type LeaderClusterView } from './members-view.ts';
import { describeInability } from './node-problems.ts';
import { getDefaultMembershipChangeRules } from './plan-change.ts';
import type { NodeProblemTracker } from './problem-tracker.ts';

interface LeaderTransferHandlerOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly problems: Pick<NodeProblemTracker, 'list' | 'findSuccessor'>;
  readonly view: () => LeaderClusterView;
}

interface PendingTransfer {
  readonly term: Term;
  /** The requested voter, or 0 for any. */
  readonly requested: NodeId;
  /** Node that will receive leadership. Undefined until one can take over. */
  readonly to: NodeId | undefined;
  readonly deadlineMs: number;
  readonly done: (response: LeaderResponse) => void;
}

/** Runs requested leadership transfers on the leader and reports the new leader. */
export class LeaderTransferHandler {
  readonly #options: LeaderTransferHandlerOptions;
  #pending: PendingTransfer[] = [];

  constructor(options: LeaderTransferHandlerOptions) {
    this.#options = options;
  }

  /**
   * Starts a transfer as soon as its target can take over. If `to` is 0, the target is the most up-to-date such voter.
   */
  begin(to: NodeId, done: (response: LeaderResponse) => void): void {
    const { id, core, clock, timings } = this.#options;
    const { voters } = core.status().membership;
    if (to === id) return done(refusal('no-change', `node ${id} is already the leader`));
    if (to !== 0 && !voters.includes(to)) return done(refusal('not-member', `node ${to} is not a voter`));
    if (to === 0 && voters.every((voter) => voter === id)) return done(this.#buildNoTargetRefusal(to));
    if (this.#pending.length >= pendingAdminRequestsMax)
      return done(refusal('busy', 'too many leadership transfers are pending'));
    const target = this.#findTarget(to);
    if (target !== undefined) core.transferLeader(target);
    // The core aborts a transfer after one election timeout. Allow more time for the new leader to make contact.
    const deadlineMs = clock.nowMs() + 3 * timings.electionTicks * timings.tickMs;
    this.#pending.push({ term: core.term, requested: to, to: target, deadlineMs, done });
  }

  /** Completes or expires pending transfers. Call once per tick. */
  expire(): void {
    if (this.#pending.length === 0) return;
    const { id, core, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#pending = this.#pending.flatMap((transfer) => {
      const { term, requested, to, deadlineMs, done } = transfer;
      if (core.term > term && core.leader !== 0 && core.leader !== id) {
        done({ kind: 'transferred', to: core.leader, term: core.term });
        return [];
      }
      if (nowMs >= deadlineMs) {
        done(
          to === undefined
            ? this.#buildNoTargetRefusal(requested)
            : refusal('transfer-failed', `node ${to} did not take over in time`),
        );
        return [];
      }
      const found = to === undefined && core.term === term ? this.#findTarget(requested) : undefined;
      if (found === undefined) return [transfer];
      core.transferLeader(found);
      return [{ ...transfer, to: found }];
    });
  }

  /**
   * Selects the next leader. Skips voters that are being removed, because they would have to transfer leadership again.
   */
  #findTarget(requested: NodeId): NodeId | undefined {
    const { core, problems } = this.#options;
    const { voters } = core.status().membership;
    if (requested === 0) return problems.findSuccessor((node) => voters.includes(node));
    return describeInability(problems.list(requested), 'campaign') === undefined ? requested : undefined;
  }

  #buildNoTargetRefusal(requested: NodeId): LeaderResponse {
    const { id, timings } = this.#options;
    const view = this.#options.view();
    const candidates = requested === 0 ? view.membership.voters.filter((node) => node !== id) : [requested];
    const { silentMsMax } = getDefaultMembershipChangeRules(timings);
    const problems = describeUnableMembers(view, candidates, 'campaign', silentMsMax);
    return refusal(
      'no-target',
      problems === '' ? 'there is no other voter that is reachable' : `leadership cannot move: ${problems}`,
    );
  }
}

function refusal(reason: (LeaderResponse & { readonly kind: 'refused' })['reason'], text: string): LeaderResponse {
  return { kind: 'refused', reason, text };
}
