import type { NodeId } from '@lockstep/contract/ids';
import type { RaftNodeLoad } from '@lockstep/core/node-options';
import type { Message, RaftStatus } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';
import { formatVotingConfig, isSameVotingConfig } from './membership-model.ts';
import type { ObservedNodeState } from './node-view.ts';

/** Checks a node's log indexes, term, vote and membership after each event loop turn. */
export function assertRaftStateIsConsistent(node: ObservedNodeState, load: RaftNodeLoad): void {
  const status = load.raft;
  checkOrder(node, load);
  if (node.last !== undefined) checkMonotonic(node.last, status);
  assertInvariant(
    '17 the membership matches the log',
    isSameVotingConfig(status.membership, node.voting),
    () => `node ${node.id} has ${formatVotingConfig(status.membership)}, expected ${formatVotingConfig(node.voting)}`,
  );
}

function checkOrder({ id, log, applied }: ObservedNodeState, { raft: status, hasMore }: RaftNodeLoad): void {
  const { firstIndex, commit, lastIndex, stable } = status;
  assertInvariant(
    '12 positions are in order',
    status.applied <= commit && commit <= lastIndex && status.applied <= stable,
    () => `node ${id}: applied ${status.applied}, commit ${commit}, last ${lastIndex}, stable ${stable}`,
  );
  assertInvariant(
    '12 only applied entries are compacted',
    firstIndex - 1 <= applied,
    () => `node ${id}: the log begins at ${firstIndex}, the state is at ${applied}`,
  );
  assertInvariant(
    '12 positions are in order',
    // The Raft core's log may be ahead of storage only while the node has pending work (`hasMore`).
    lastIndex === log.lastIndex || (hasMore && lastIndex > log.lastIndex),
    () => `node ${id}: the core's log ends at ${lastIndex}, but its Ready output ends at ${log.lastIndex}`,
  );
}

function checkMonotonic(before: RaftStatus, after: RaftStatus): void {
  const { id } = after;
  assertInvariant(
    '11 the term never decreases',
    after.term >= before.term,
    () => `node ${id}: term ${before.term} to ${after.term}`,
  );
  assertInvariant(
    '11 the commit index never decreases',
    after.commit >= before.commit,
    () => `node ${id}: commit ${before.commit} to ${after.commit}`,
  );
  assertInvariant(
    '11 the applied index never decreases',
    after.applied >= before.applied,
    () => `node ${id}: applied ${before.applied} to ${after.applied}`,
  );
  assertInvariant(
    '11 a vote never changes',
    after.term > before.term || before.vote === 0 || after.vote === before.vote,
    () => `node ${id}: vote of term ${after.term} from ${before.vote} to ${after.vote}`,
  );
}

/**
 * Marks a snapshot transfer as complete when the follower acknowledges it. From then on, the leader may compact its log
 * past that snapshot.
 */
export function recordSnapshotAck({ offeredSnapshots }: ObservedNodeState, message: Message): void {
  if (message.type !== 'append-reply' || message.rejected) return;
  if (message.index >= (offeredSnapshots.get(message.from) ?? Number.POSITIVE_INFINITY))
    offeredSnapshots.delete(message.from);
}

/** Checks a leader's replication progress against each peer's durable log. */
export function checkReplicationProgress(
  leader: ObservedNodeState,
  status: RaftStatus,
  getView: (id: NodeId) => ObservedNodeState | undefined,
): void {
  const isMember = (id: NodeId): boolean => status.progress.some(({ node }) => node === id);
  for (const id of leader.offeredSnapshots.keys()) if (!isMember(id)) leader.offeredSnapshots.delete(id);
  for (const { node: id, match, next, state, inflightCount } of status.progress) {
    assertInvariant(
      '15 match and next indexes are consistent',
      match < next && match <= status.lastIndex,
      () => `leader ${leader.id}: node ${id} match ${match}, next ${next}, last ${status.lastIndex}`,
    );
    assertInvariant(
      '15 only a replicating peer has messages in flight',
      inflightCount === 0 || state === 'replicate',
      () => `leader ${leader.id}: node ${id} in ${state} with ${inflightCount} in flight`,
    );
    if (state !== 'snapshot') leader.offeredSnapshots.delete(id);
    if (leader.match.get(id) === match) continue;
    leader.match.set(id, match);
    const term = leader.log.termAt(match);
    const peer = getView(id);
    if (term === undefined || peer === undefined) continue;
    assertInvariant(
      "15 a peer's match index is durable",
      peer.durable.term > status.term || peer.durable.contains(match, term),
      () => `leader ${leader.id}: node ${id} match ${match} (term ${term}), its disk ends at ${peer.durable.lastIndex}`,
    );
  }
}
