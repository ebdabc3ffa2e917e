import type { NodeId } from '@lockstep/contract/ids';
import type { RaftState } from '@lockstep/core/raft/core';
import type { Membership, MembershipStep, Message } from '@lockstep/core/raft/types';

/**
 * Raft state of a node in a trace event. Events for received messages hold the state before the event. All others hold
 * the state after it.
 */
export interface TracedNodeState {
  readonly term: number;
  readonly vote: NodeId;
  readonly commit: number;
  readonly role: 'StateFollower' | 'StateCandidate' | 'StateLeader';
  readonly lastIndex: number;
  readonly membership: Membership;
}

/** JSON format of etcd's `TracingEvent` (etcd-io/raft, state_trace.go). */
export interface StateTraceEvent {
  readonly name: string;
  readonly nid: string;
  readonly state: { readonly term: number; readonly vote: string; readonly commit: number };
  readonly role: TracedNodeState['role'];
  readonly log: number;
  readonly conf: readonly [readonly string[], readonly string[]];
  readonly msg?: StateTraceMessage;
  readonly prop?: { readonly cc: ConfChange };
}

export interface StateTraceMessage {
  readonly type: string;
  readonly term: number;
  readonly from: string;
  readonly to: string;
  readonly entries: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly vote: string;
  readonly reject: boolean;
  readonly rejectHint: number;
}

interface ConfChange {
  readonly changes?: readonly { readonly nid: string; readonly action: string }[];
  readonly newconf?: readonly string[];
}

/** Captures a core's state. Pre-candidates appear as followers, because the TLA+ specification has no pre-vote. */
export function captureNodeState(core: RaftState): TracedNodeState {
  const { term, vote, log, membership } = core;
  const role = core.role === 'leader' ? 'StateLeader' : core.role === 'candidate' ? 'StateCandidate' : 'StateFollower';
  return { term, vote, commit: log.commit, role, lastIndex: log.lastIndex, membership };
}

export function buildTraceEvent(
  params: { readonly name: string; readonly node: NodeId; readonly seen: TracedNodeState },
  extra: Pick<StateTraceEvent, 'msg' | 'prop'> = {},
): StateTraceEvent {
  const { term, vote, commit, role, lastIndex, membership } = params.seen;
  const conf = [membership.voters.map(String), membership.votersOutgoing.map(String)] as const;
  return {
    name: params.name,
    nid: String(params.node),
    state: { term, vote: String(vote), commit },
    role,
    log: lastIndex,
    conf,
    ...extra,
  };
}

const messageDefaults = { entries: 0, logTerm: 0, index: 0, commit: 0, vote: '0', reject: false, rejectHint: 0 };

/** Converts a message to etcd's trace format. Returns undefined for types that the specification does not model. */
export function toTraceMessage(
  message: Message,
): { readonly kind: string; readonly msg: StateTraceMessage } | undefined {
  const { term } = message;
  const base = { term, from: String(message.from), to: String(message.to), ...messageDefaults };
  switch (message.type) {
    case 'append': {
      const { prevIndex: index, prevTerm: logTerm, commit } = message;
      const msg = { ...base, type: 'MsgApp', index, logTerm, commit, entries: message.entries.length };
      return { kind: 'AppendEntriesRequest', msg };
    }
    case 'heartbeat':
      return { kind: 'AppendEntriesRequest', msg: { ...base, type: 'MsgHeartbeat', commit: message.commit } };
    case 'snapshot':
      return { kind: 'AppendEntriesRequest', msg: { ...base, type: 'MsgSnap', entries: message.meta.index } };
    case 'append-reply': {
      const { index, rejected: reject, hintIndex: rejectHint, hintTerm: logTerm } = message;
      return {
        kind: 'AppendEntriesResponse',
        msg: { ...base, type: 'MsgAppResp', index, reject, rejectHint, logTerm },
      };
    }
    case 'heartbeat-reply':
      return { kind: 'AppendEntriesResponse', msg: { ...base, type: 'MsgHeartbeatResp' } };
    case 'vote': {
      const { lastIndex: index, lastTerm: logTerm } = message;
      return { kind: 'RequestVoteRequest', msg: { ...base, type: 'MsgVote', index, logTerm } };
    }
    case 'vote-reply':
      return { kind: 'RequestVoteResponse', msg: { ...base, type: 'MsgVoteResp', reject: message.rejected } };
    default:
      return undefined;
  }
}

/**
 * Builds the vote or append acknowledgement that an etcd node sends to itself. Lockstep sends no such message, but
 * etcd's trace format expects one.
 */
export function buildSelfAddressedRaftAck(
  node: NodeId,
  type: 'MsgAppResp' | 'MsgVoteResp',
  params: { term: number; index: number },
): StateTraceMessage {
  return { ...messageDefaults, ...params, type, from: String(node), to: String(node) };
}

const actions = { 'add-voter': 'AddNewServer', 'add-learner': 'AddLearner', remove: 'RemoveServer', update: undefined };

export function toConfChanges(steps: readonly MembershipStep[]): readonly { nid: string; action: string }[] {
  return steps.flatMap(({ kind, node }) => {
    const action = actions[kind];
    return action === undefined ? [] : [{ nid: String(node), action }];
  });
}
