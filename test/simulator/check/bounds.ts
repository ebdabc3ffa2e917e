import { proposalsWaitingMax } from '@lockstep/core/limits';
import type { NodeLoad } from '@lockstep/core/driver/node-load';
import type { RaftLimits } from '@lockstep/core/raft/limits';
import { insist } from '../violation.ts';

/**
 * Largest entry that simulated clients can produce in one turn. A single entry may exceed a byte limit by this much.
 */
const entryBytesMax = 32_768;

const rule = '29 every queue is bounded';

/** Asserts that a node's queues and buffers are within their limits after each event loop turn. */
export function checkBounds(status: NodeLoad, limits: RaftLimits): void {
  const { raft, proposalsWaiting } = status;
  const within = (what: string, value: number, max: number): void =>
    insist(rule, value <= max, () => `node ${raft.id}: ${what} is ${value}, at most ${max} is allowed`);
  // Unapplied entries may not be durable, so they stay in memory. The leader's admission limit bounds them instead.
  const isAllKept = raft.tailFirstIndex > raft.applied;
  within('the in-memory log size', isAllKept ? 0 : raft.tailBytes, limits.tailBytesMax);
  within('the uncommitted byte count', raft.uncommittedBytes, limits.uncommittedBytesMax + entryBytesMax);
  within('the pending read count', raft.readsWaiting, limits.readsWaitingMax);
  within('the pending proposal count', proposalsWaiting, proposalsWaitingMax);
  for (const { node, inflightCount, inflightBytes } of raft.progress) {
    within(`the in-flight message count for node ${node}`, inflightCount, limits.inflightMessagesMax);
    within(
      `the in-flight byte count for node ${node}`,
      inflightBytes,
      limits.inflightBytesMax + limits.appendBytesMax + entryBytesMax,
    );
  }
}
