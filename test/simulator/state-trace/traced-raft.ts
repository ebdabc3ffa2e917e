import { LogIndex } from '@lockstep/contract/ids';
import { type RaftState, createRaftState, noNodeId, type RaftOptions } from '@lockstep/core/raft/core';
import { decodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import { Raft } from '@lockstep/core/raft/raft';
import type { Membership, Message, Ready } from '@lockstep/core/raft/types';
import {
  toConfChanges,
  buildTraceEvent,
  toTraceMessage,
  buildSelfAddressedRaftAck,
  type StateTraceEvent,
  type TracedNodeState,
  captureNodeState,
} from './state-event.ts';

/**
 * Creates a Raft core that emits events for etcd's TLA+ specification (etcd-io/raft, tla/etcdraft.tla) by comparing its
 * state before and after each call. Pre-votes and reads are omitted.
 *
 * The specification may reject traces with behavior that it does not model: joint consensus, partial writes, and
 * non-rejecting responses that carry a later term (which etcd also sends to stale leaders).
 */
export function createTracedRaft(options: RaftOptions, emit: (event: StateTraceEvent) => void): Raft {
  const core = createRaftState(options);
  const raft = new Raft(options, core);
  const tracer = new CoreTracer(core, emit);
  const untraced = {
    step: raft.step.bind(raft),
    tick: raft.tick.bind(raft),
    propose: raft.propose.bind(raft),
    campaign: raft.campaign.bind(raft),
    transferLeader: raft.transferLeader.bind(raft),
    stepDown: raft.stepDown.bind(raft),
    snapshotOffered: raft.snapshotOffered.bind(raft),
    persisted: raft.persisted.bind(raft),
    appliedTo: raft.appliedTo.bind(raft),
    proposeMembership: raft.proposeMembership.bind(raft),
    applyMembership: raft.applyMembership.bind(raft),
    entriesFetched: raft.entriesFetched.bind(raft),
    ready: raft.ready.bind(raft),
  };
  raft.step = (message) => tracer.trace(() => untraced.step(message), message);
  raft.tick = (periods) => tracer.trace(() => untraced.tick(periods));
  raft.propose = (data, type) => tracer.trace(() => untraced.propose(data, type));
  raft.campaign = () => tracer.trace(() => untraced.campaign());
  raft.transferLeader = (to) => tracer.trace(() => untraced.transferLeader(to));
  raft.stepDown = () => tracer.trace(() => untraced.stepDown());
  raft.snapshotOffered = (to, meta) => tracer.trace(() => untraced.snapshotOffered(to, meta));
  raft.persisted = (sequence) => tracer.persisted(() => untraced.persisted(sequence));
  raft.appliedTo = (index) => tracer.trace(() => untraced.appliedTo(index));
  raft.proposeMembership = (change) => tracer.trace(() => untraced.proposeMembership(change));
  raft.applyMembership = (change, index) => tracer.applied(() => untraced.applyMembership(change, index));
  raft.entriesFetched = (id, entries) => tracer.trace(() => untraced.entriesFetched(id, entries));
  raft.ready = () => tracer.ready(() => untraced.ready());
  return raft;
}

/** Derives trace events from calls to a Raft core. */
class CoreTracer {
  readonly #core: RaftState;
  readonly #onEvent: (event: StateTraceEvent) => void;
  /** Vote and append acknowledgements that the node has sent to itself but not yet received, as JSON. */
  readonly #pendingSelfResponses = new Set<string>();

  constructor(core: RaftState, emit: (event: StateTraceEvent) => void) {
    this.#core = core;
    this.#onEvent = emit;
    this.#emit('InitState', captureNodeState(core));
  }

  persisted(run: () => void): void {
    const core = this.#core;
    const before = captureNodeState(core);
    const hadVoted = core.votes.has(core.id);
    this.trace(run, undefined, () => {
      if (before.role === 'StateLeader') this.#traceSelfReceive('MsgAppResp', before, core.log.stable);
      // Detect whether the candidate just counted its own vote. Becoming leader also implies this, because winning
      // clears `votes`.
      const isOwnVote =
        before.role === 'StateCandidate' && !hadVoted && (core.votes.has(core.id) || core.role === 'leader');
      if (isOwnVote) this.#traceSelfReceive('MsgVoteResp', before, LogIndex(0));
    });
  }

  applied(run: () => Membership): Membership {
    const core = this.#core;
    const before = captureNodeState(core);
    return this.trace(run, undefined, () => {
      if (!hasConfigChanged(before.membership, core.membership)) return;
      this.#emit('ApplyConfChange', before, { prop: { cc: { newconf: core.membership.voters.map(String) } } });
    });
  }

  ready(run: () => Ready): Ready {
    const core = this.#core;
    const tracedCount = core.messages.length;
    const ready = run();
    const seen = captureNodeState(core);
    this.#traceSends(ready.messages.slice(tracedCount), seen);
    this.#emit('Ready', seen);
    return ready;
  }

  /**
   * Runs a call to the Raft core and emits trace events for its effects. `emitCause` can emit the triggering event
   * first.
   */
  trace<Result>(run: () => Result, received?: Message, emitCause: () => void = () => undefined): Result {
    const core = this.#core;
    const before = captureNodeState(core);
    const tracedCount = { now: core.messages.length, later: core.messagesAfterPersist.length };
    const result = run();
    const after = captureNodeState(core);
    const sent = [...core.messages.slice(tracedCount.now), ...core.messagesAfterPersist.slice(tracedCount.later)];
    // Treat a vote request that the node ignores as lost in transit.
    const isLost = received?.type === 'vote' && !sent.some(({ to }) => to === received.from);
    if (received !== undefined && !isLost) this.#traceReceive(received, before);
    emitCause();
    this.#traceRoleChange(before, after);
    this.#traceAppends(before, after);
    if (after.role === 'StateLeader' && after.commit > before.commit) this.#emit('Commit', after);
    this.#traceSends(sent, after);
    return result;
  }

  #traceReceive(message: Message, before: TracedNodeState): void {
    const traced = toTraceMessage(message);
    if (traced !== undefined) this.#emit(`Receive${traced.kind}`, before, { msg: traced.msg });
  }

  /** Emits a trace event if the node's role or term changed. The event reports the log as it was before the change. */
  #traceRoleChange(before: TracedNodeState, { term, vote, role, membership }: TracedNodeState): void {
    if (before.term === term && before.role === role) return;
    const seen = { ...before, term, vote, role, membership };
    if (role === 'StateFollower') {
      this.#emit('BecomeFollower', { ...seen, vote: before.term === term ? vote : noNodeId });
      return;
    }
    this.#emit(role === 'StateLeader' ? 'BecomeLeader' : 'BecomeCandidate', seen);
    if (role === 'StateCandidate') this.#traceSelfSend('MsgVoteResp', seen, 0);
  }

  /** Emits an event for each entry that the leader appended. */
  #traceAppends(before: TracedNodeState, after: TracedNodeState): void {
    if (after.role !== 'StateLeader' || after.lastIndex === before.lastIndex) return;
    const seen = { ...after, commit: before.commit };
    for (let at = before.lastIndex + 1; at <= after.lastIndex; at++) {
      const entry = this.#core.log.entryAt(LogIndex(at));
      const changes = entry?.type === 'membership' ? toConfChanges(decodeMembershipChange(entry.data).steps) : [];
      const lastIndex = at - 1;
      if (changes.length > 0) this.#emit('ChangeConf', { ...seen, lastIndex }, { prop: { cc: { changes } } });
      else this.#emit('Replicate', { ...seen, lastIndex });
    }
    this.#traceSelfSend('MsgAppResp', seen, after.lastIndex);
  }

  #traceSends(messages: readonly Message[], seen: TracedNodeState): void {
    for (const message of messages) {
      const traced = toTraceMessage(message);
      if (traced !== undefined) this.#emit(`Send${traced.kind}`, seen, { msg: traced.msg });
    }
  }

  #traceSelfSend(type: 'MsgAppResp' | 'MsgVoteResp', seen: TracedNodeState, index: number): void {
    const msg = buildSelfAddressedRaftAck(this.#core.id, type, { term: seen.term, index });
    this.#pendingSelfResponses.add(JSON.stringify(msg));
    this.#emit(`Send${getResponseKind(type)}`, seen, { msg });
  }

  #traceSelfReceive(type: 'MsgAppResp' | 'MsgVoteResp', seen: TracedNodeState, index: LogIndex): void {
    const msg = buildSelfAddressedRaftAck(this.#core.id, type, { term: seen.term, index });
    if (this.#pendingSelfResponses.delete(JSON.stringify(msg)))
      this.#emit(`Receive${getResponseKind(type)}`, seen, { msg });
  }

  #emit(name: string, seen: TracedNodeState, extra: Pick<StateTraceEvent, 'msg' | 'prop'> = {}): void {
    this.#onEvent(buildTraceEvent({ name, node: this.#core.id, seen }, extra));
  }
}

/** Returns true if the voters or learners differ, ignoring member metadata. */
function hasConfigChanged(a: Membership, b: Membership): boolean {
  const conf = ({ voters, votersOutgoing, learners }: Membership): string =>
    JSON.stringify([voters, votersOutgoing, learners]);
  return conf(a) !== conf(b);
}

function getResponseKind(type: 'MsgAppResp' | 'MsgVoteResp'): string {
  return type === 'MsgAppResp' ? 'AppendEntriesResponse' : 'RequestVoteResponse';
}
