import { LogIndex, type NodeId, type Term } from '@lockstep/contract/ids';
import { pendingAdminRequestsMax } from '../limits.ts';
import type { LeaderResponse, LeaderRequest } from '../peers/leader-messages.ts';
import type { LeaderClient } from '../proposals/leader-client.ts';
import { isJointConfiguration } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import { decodeMemberListUpdate } from '../raft/member-list-codec.ts';
import type { Entry, Membership, MembershipChange, MembershipStep, ProposeResult } from '../raft/types.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import { findMemberProblem, type LeaderClusterView, needsSnapshot } from './members-view.ts';
import type { NodeProblemTracker } from './problem-tracker.ts';
import {
  buildMembershipChange,
  getDefaultMembershipChangeRules,
  getMembershipIndex,
  planMembershipChange,
  type MembershipChangeRefusal,
} from './plan-change.ts';

type Done = (response: LeaderResponse) => void;

/** An appended membership change and the callback waiting for it to take effect. */
interface Pending {
  readonly index: LogIndex;
  readonly term: Term;
  readonly deadlineMs: number;
  readonly done: Done;
  readonly isApplied: boolean;
}

export interface MembershipChangesOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly membership: () => Membership;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly problems: Pick<NodeProblemTracker, 'annotate' | 'findSuccessor'>;
  /** Sends a request to the current leader, which may be this node. */
  readonly requestLeader: LeaderClient['request'];
  /** Returns the monotonic time of the last contact with a node, if any. */
  readonly lastContactAtMs: (node: NodeId) => number | undefined;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

/**
 * Handles membership changes on the leader: validates each with `planMembershipChange`, appends it, and responds once
 * it takes effect.
 */
export class MembershipChanges {
  readonly #options: MembershipChangesOptions;
  #pending: Pending[] = [];
  /** Changes that are applied but not yet durable. */
  #unsaved: { readonly index: LogIndex; readonly respond: () => void }[] = [];

  constructor(options: MembershipChangesOptions) {
    this.#options = options;
  }

  /** Returns the current view of the cluster. Valid only on the leader. */
  view(): LeaderClusterView {
    const { core, membership, clock, lastContactAtMs, id, problems } = this.#options;
    const { leader, term, commit, firstIndex, lastIndex, progress } = core.status();
    const nowMs = clock.nowMs();
    const silentMs = (node: NodeId): number | undefined => {
      const contactMs = node === id ? nowMs : lastContactAtMs(node);
      return contactMs === undefined ? undefined : Math.round(nowMs - contactMs);
    };
    const health = progress.map((peer) => ({
      node: peer.node,
      match: peer.match,
      silentMs: silentMs(peer.node),
      isBehindLog: needsSnapshot(peer, firstIndex),
    }));
    const { hasCommittedInTerm: isReady, isMembershipPending: isChangePending } = core;
    const view = { leader, term, commit, lastIndex, membership: membership(), isReady, isChangePending, health };
    return problems.annotate(view);
  }

  change(request: LeaderRequest & { readonly kind: 'change' }, done: Done): void {
    const { core, problems } = this.#options;
    const { change, ifMembershipIndex, votersMin } = request;
    const wanted = { steps: change.steps, ...decodeMemberListUpdate(change.context) };
    const view = this.view();
    const rules = getDefaultMembershipChangeRules(this.#options.timings);
    const plan = planMembershipChange(view, wanted, {
      ...rules,
      ifMembershipIndex: ifMembershipIndex === 0 ? undefined : LogIndex(ifMembershipIndex),
      votersMin,
    });
    const [refusal] = plan.refusals;
    if (refusal !== undefined) return done(toRefusal(refusal));
    if (plan.isLeaderLeaving) {
      // A leader does not remove itself. It transfers leadership, and the request is retried on the new leader.
      const next = problems.findSuccessor((node) => plan.after.voters.includes(node));
      if (next !== undefined) core.transferLeader(next);
      // Tell the caller to retry, even if no successor was found. One may be available soon, because Raft's periodic
      // quorum check briefly marks all peers as inactive.
      const to = next === undefined ? 'the first remaining voter that is ready' : `node ${next}`;
      return done({
        kind: 'refused',
        reason: 'transferring',
        text: `leadership moves to ${to} before the leader leaves`,
      });
    }
    const { voters, quorum } = plan.before;
    const removals = change.steps.filter(({ kind, node }) => kind === 'remove' && voters.includes(node));
    const remaining = voters
      .filter((voter) => !removals.some(({ node }) => node === voter))
      .filter((voter) => findMemberProblem(view, voter, 'append', rules.silentMsMax) === undefined);
    if (removals.length > 0 && remaining.length < quorum) return this.#removeNeededVoters(change, removals, done);
    return this.append(change, done);
  }

  /**
   * Removes voters without which the current membership has no quorum, by demoting them first.
   *
   * A removed node may be stopped at once. A remaining voter that lost the commit index in a crash would then wait for
   * its vote forever. With two changes, each node that stores the removal also stores that the demotion is committed.
   */
  #removeNeededVoters(change: MembershipChange, removals: readonly MembershipStep[], done: Done): void {
    const steps = change.steps.map(
      (step): MembershipStep => (removals.includes(step) ? { ...step, kind: 'add-learner' } : step),
    );
    this.append({ ...change, steps }, (demotion) => {
      if (demotion.kind !== 'changed') return done(demotion);
      const removal = buildMembershipChange({ steps: removals, members: [] });
      const request = { kind: 'change', change: removal, ifMembershipIndex: demotion.index, votersMin: 1 } as const;
      this.#options.requestLeader(request, (outcome) => {
        // A refusal would claim that nothing has changed. Without a response, the caller's outcome is unknown.
        if (outcome.kind === 'changed') done(outcome);
      });
    });
  }

  /** Appends a change without the checks of `planMembershipChange`. */
  append(change: MembershipChange, done: Done): void {
    const { core, clock, timings, log } = this.#options;
    if (this.#pending.length >= pendingAdminRequestsMax)
      return done({ kind: 'refused', reason: 'busy', text: 'too many membership changes are pending' });
    const proposed = core.proposeMembership(change);
    if (proposed.kind === 'dropped') return done(toRefusal(describeDroppedProposal(proposed)));
    log('membership-proposed', { index: proposed.firstIndex, term: proposed.term, steps: formatSteps(change) });
    const deadlineMs = clock.nowMs() + timings.forwardTimeoutMs;
    this.#pending.push({ index: proposed.firstIndex, term: proposed.term, deadlineMs, done, isApplied: false });
  }

  /**
   * Resolves pending changes when a membership entry is applied. Call while `options.membership()` still returns the
   * previous membership.
   */
  applied({ index, term }: Entry, membership: Membership): void {
    const before = this.#options.membership();
    // Drop a pending change if a snapshot was installed while the change was half complete (in joint consensus). This
    // node cannot tell whether the change finished.
    const isSuperseded = (pending: Pending): boolean =>
      pending.isApplied && getMembershipIndex(before) !== pending.index;
    this.#pending = this.#pending.flatMap((pending) => {
      if (isSuperseded(pending)) return [];
      const isApplied = pending.isApplied || (pending.index === index && pending.term === term);
      if (isApplied && isJointConfiguration(membership)) return [{ ...pending, isApplied: true }];
      const changed: LeaderResponse = { kind: 'changed', index: getMembershipIndex(membership) };
      if (isApplied) this.#unsaved.push({ index, respond: () => pending.done(changed) });
      else if (pending.index === index) pending.done(overwrittenRefusal);
      return isApplied || pending.index <= index ? [] : [pending];
    });
  }

  /**
   * Sends the responses for membership changes up to `index`, which are now durable.
   *
   * After an earlier response, a crash could return this node to the previous membership until the next election.
   */
  saved(index: LogIndex): void {
    const durable = this.#unsaved.filter((unsaved) => unsaved.index <= index);
    this.#unsaved = this.#unsaved.filter((unsaved) => unsaved.index > index);
    for (const { respond } of durable) respond();
  }

  /**
   * Drops pending changes that are past their deadline. Their callers time out with an unknown outcome. Call once per
   * tick.
   */
  expire(): void {
    if (this.#pending.length === 0) return;
    const nowMs = this.#options.clock.nowMs();
    this.#pending = this.#pending.filter((pending) => pending.deadlineMs > nowMs);
  }
}

const overwrittenRefusal: LeaderResponse = {
  kind: 'refused',
  reason: 'no-leader',
  text: 'leadership was lost and the change was overwritten',
};

function toRefusal({
  reason,
  text,
}: MembershipChangeRefusal | (LeaderResponse & { readonly kind: 'refused' })): LeaderResponse {
  return { kind: 'refused', reason, text };
}

function describeDroppedProposal({
  reason,
}: ProposeResult & { readonly kind: 'dropped' }): LeaderResponse & { readonly kind: 'refused' } {
  const kind = 'refused' as const;
  switch (reason) {
    case 'membership-pending':
      return { kind, reason: 'change-pending', text: 'another membership change is pending' };
    case 'membership-invalid':
    case 'unsupported':
      return { kind, reason: 'invalid', text: 'the change is invalid for the current membership' };
    case 'uncommitted-limit':
      return { kind, reason: 'busy', text: 'the leader has too many uncommitted entries' };
    case 'transferring':
      return { kind, reason: 'transferring', text: 'a leadership transfer is in progress' };
    case 'no-leader':
    case 'not-member':
      return { kind, reason: 'no-leader', text: 'this node is not the leader' };
    default:
      return reason satisfies never;
  }
}

function formatSteps(change: MembershipChange): string {
  return change.steps.map(({ kind, node }) => `${kind} ${node}`).join(', ');
}
