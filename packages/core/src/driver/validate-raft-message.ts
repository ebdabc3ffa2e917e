import type { NodeId } from '@lockstep/contract/ids';
import { raftTermIncreaseMax, raftTermMax } from '../limits.ts';
import type { Raft } from '../raft/raft.ts';
import type { Entry, Message } from '../raft/types.ts';

/**
 * Returns the highest Raft term to accept from peers, given this node's term at startup. A new node (term 0) does not
 * know the cluster's term yet, so it accepts up to `raftTermMax`.
 */
export function computeHighestAcceptedRaftTerm(startTerm: number): number {
  return startTerm === 0 ? raftTermMax : Math.min(raftTermMax, startTerm + raftTermIncreaseMax);
}

/**
 * Returns the reason why no correct member could have sent a message, or undefined if it is plausible. Raft does not
 * tolerate Byzantine faults: one huge term or out-of-order entry would crash every recipient.
 */
export function findProtocolViolation(
  { from, to, message }: { readonly from: NodeId; readonly to: NodeId; readonly message: Message },
  core: Pick<Raft, 'term' | 'leader'>,
  termLimit: number,
): string | undefined {
  const { term } = message;
  if (message.from !== from || message.to !== to) return `it is from node ${message.from} to node ${message.to}`;
  if (term > termLimit) return `its term ${term} is implausibly far ahead of term ${core.term}`;
  if (message.type !== 'append' && message.type !== 'heartbeat' && message.type !== 'snapshot') return undefined;
  if (term === core.term && core.leader !== 0 && core.leader !== from) return `node ${core.leader} leads term ${term}`;
  if (message.type === 'snapshot' && message.meta.term > term)
    return `its snapshot has the future term ${message.meta.term}`;
  if (message.type !== 'append') return undefined;
  const { prevTerm, entries } = message;
  return isInOrder(prevTerm, entries, term) ? undefined : 'its entry terms are out of order';
}

function isInOrder(prevTerm: number, entries: readonly Entry[], last: number): boolean {
  let term = prevTerm;
  for (const entry of entries) {
    if (entry.term < term) return false;
    term = entry.term;
  }
  return term <= last;
}
