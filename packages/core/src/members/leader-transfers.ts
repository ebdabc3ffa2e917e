import type { NodeId, Term } from '@lockstep/contract/ids';
import { findMostUpToDateVoter } from '../driver/leadership.ts';
import { pendingAdminRequestsMax } from '../limits.ts';
import type { LeaderResponse } from '../peers/leader-messages.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';

interface PendingTransfer {
  readonly term: Term;
  /** Node that will receive leadership. Undefined until an active voter is found. */
  readonly to: NodeId | undefined;
  readonly deadlineMs: number;
  readonly done: (response: LeaderResponse) => void;
}

/** Runs requested leadership transfers on the leader and reports the new leader. */
export class LeaderTransferHandler {
  readonly #options: { readonly id: NodeId; readonly core: Raft; readonly clock: Clock; readonly timings: RaftTimings };
  #pending: PendingTransfer[] = [];

  constructor(options: {
    readonly id: NodeId;
    readonly core: Raft;
    readonly clock: Clock;
    readonly timings: RaftTimings;
  }) {
    this.#options = options;
  }

  /**
   * Starts a transfer. If `to` is 0, the target is the most up-to-date active voter, or else the first voter to become
   * active.
   */
  begin(to: NodeId, done: (response: LeaderResponse) => void): void {
    const { id, core, clock, timings } = this.#options;
    const { voters } = core.status().membership;
    if (to === id) return done(refusal('no-change', `node ${id} is already the leader`));
    if (to !== 0 && !voters.includes(to)) return done(refusal('not-member', `node ${to} is not a voter`));
    if (to === 0 && voters.every((voter) => voter === id)) return done(noTargetRefusal());
    if (this.#pending.length >= pendingAdminRequestsMax)
      return done(refusal('busy', 'too many leadership transfers are pending'));
    const target = to === 0 ? this.#findSuccessor() : to;
    if (target !== undefined) core.transferLeader(target);
    // The core aborts a transfer after one election timeout. Allow more time for the new leader to make contact.
    const deadlineMs = clock.nowMs() + 3 * timings.electionTicks * timings.tickMs;
    this.#pending.push({ term: core.term, to: target, deadlineMs, done });
  }

  /** Completes or expires pending transfers. Call once per tick. */
  expire(): void {
    if (this.#pending.length === 0) return;
    const { id, core, clock } = this.#options;
    const nowMs = clock.nowMs();
    this.#pending = this.#pending.flatMap((transfer) => {
      const { term, to, deadlineMs, done } = transfer;
      if (core.term > term && core.leader !== 0 && core.leader !== id) {
        done({ kind: 'transferred', to: core.leader, term: core.term });
        return [];
      }
      if (nowMs >= deadlineMs) {
        done(to === undefined ? noTargetRefusal() : refusal('transfer-failed', `node ${to} did not take over in time`));
        return [];
      }
      const found = to === undefined && core.term === term ? this.#findSuccessor() : undefined;
      if (found === undefined) return [transfer];
      core.transferLeader(found);
      return [{ ...transfer, to: found }];
    });
  }

  /**
   * Selects the next leader. Skips voters that are being removed, because they would have to transfer leadership again.
   */
  #findSuccessor(): NodeId | undefined {
    const { core } = this.#options;
    const { voters } = core.status().membership;
    return findMostUpToDateVoter(core, (node) => voters.includes(node));
  }
}

function noTargetRefusal(): LeaderResponse {
  return refusal('no-target', 'there is no other voter that is reachable');
}

function refusal(reason: (LeaderResponse & { readonly kind: 'refused' })['reason'], text: string): LeaderResponse {
  return { kind: 'refused', reason, text };
}
