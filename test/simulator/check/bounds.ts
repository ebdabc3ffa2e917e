import { queuedProposalsMax } from '@lockstep/core/limits';
import type { RaftNodeLoad } from '@lockstep/core/node-options';
import type { RaftLimits } from '@lockstep/core/raft/limits';
import { assertInvariant } from '../violation.ts';

/** Largest log entry that simulated clients can produce. A buffer may exceed its byte limit by one such entry. */
const entryBytesMax = 32_768;

const rule = '29 every queue is bounded';

/** Asserts that a node's queues and buffers are within their limits after each event loop turn. */
export function assertQueuesWithinLimits(status: RaftNodeLoad, limits: RaftLimits): void {
  const { raft, proposalsWaiting } = status;
  const assertWithin = (label: string, value: number, max: number): void =>
    assertInvariant(rule, value <= max, () => `node ${raft.id}: ${label} is ${value}, at most ${max} is allowed`);
  // Skip the memory limit check if none of the in-memory entries has been applied, because a node cannot evict
  // unapplied entries.
  const isTailPinned = raft.tailFirstIndex > raft.applied;
  assertWithin('the in-memory log size', isTailPinned ? 0 : raft.tailBytes, limits.tailBytesMax);
  assertWithin('the uncommitted byte count', raft.uncommittedBytes, limits.uncommittedBytesMax + entryBytesMax);
  assertWithin('the pending read count', raft.readsWaiting, limits.readsWaitingMax);
  assertWithin('the pending proposal count', proposalsWaiting, queuedProposalsMax);
  for (const { node, inflightCount, inflightBytes } of raft.progress) {
    assertWithin(`the in-flight message count for node ${node}`, inflightCount, limits.inflightMessagesMax);
    assertWithin(
      `the in-flight byte count for node ${node}`,
      inflightBytes,
      limits.inflightBytesMax + limits.appendBytesMax + entryBytesMax,
    );
  }
}
