import type { NodeId } from '@lockstep/contract/ids';
import type { Message } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';
import { wasEntryEverDurable, type ObservedNodeState } from './node-view.ts';

type Acknowledgement = Extract<Message, { type: 'append-reply' }>;

/** Asserts that an outgoing vote is durable, or that the node has already persisted a later term. */
export function assertVoteIsDurable(
  { id, durable }: ObservedNodeState,
  vote: { readonly term: number; readonly to: NodeId },
): void {
  assertInvariant(
    '10 a vote is durable before it is sent',
    durable.term > vote.term || (durable.term === vote.term && durable.vote === vote.to),
    () =>
      `node ${id} gave its vote of term ${vote.term} to ${vote.to}; on its disk: term ${durable.term}, vote ${durable.vote}`,
  );
}

/**
 * Asserts that a follower wrote an entry to disk before acknowledging it.
 *
 * @param leaderTerm - The entry's term in the leader's log, or undefined if unavailable. The follower's own copy is
 * less reliable, because a newer leader may have overwritten it.
 */
export function assertAcknowledgedEntryIsDurable(
  node: ObservedNodeState,
  reply: Acknowledgement,
  leaderTerm: number | undefined,
): void {
  const { id, durable, log } = node;
  const { index, term } = reply;
  assertInvariant(
    '10 a term is durable before it is used in a reply',
    durable.term >= term,
    () => `node ${id} answered in term ${term}; on its disk: ${durable.term}`,
  );
  if (durable.term > term) {
    // The node has already persisted a later term, whose leader may have overwritten the entry. Require only that the
    // entry was durable at some point, or that a later leader's entry is. An entry can be replaced before its first
    // write. The later leader then lacks it, so it can never commit (Raft paper, section 5.4.3).
    const hasLaterEntry = (durable.termAt(durable.lastIndex) ?? 0) > term;
    assertInvariant(
      '10 an entry is durable before it is acknowledged',
      leaderTerm === undefined || hasLaterEntry || wasEntryEverDurable(node, index, leaderTerm),
      () => `node ${id} acknowledged ${index} (term ${leaderTerm}) in term ${term}, and never had it on its disk`,
    );
    return;
  }
  const ownTerm = log.termAt(index);
  // Detect whether a newer leader has overwritten the acknowledged entry. If so, the node's own log cannot supply that
  // entry's term.
  const isReplaced = ownTerm !== undefined && ownTerm > term;
  const entryTerm = leaderTerm ?? (isReplaced ? undefined : ownTerm);
  assertInvariant(
    '10 an entry is durable before it is acknowledged',
    index <= durable.lastIndex && (entryTerm === undefined || durable.contains(index, entryTerm)),
    () => `node ${id} acknowledged ${index} (term ${entryTerm}); its disk ends at ${durable.lastIndex}`,
  );
}
