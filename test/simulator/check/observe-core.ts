import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { Raft } from '@lockstep/core/raft/raft';
import type { MembershipChange, ProposeResult, RaftStatus, Ready } from '@lockstep/core/raft/types';

/** Callbacks for observing Raft cores. */
export interface RaftObserver {
  readonly onReady: (ready: Ready) => void;
  readonly onMembershipProposed: (leader: RaftStatus, change: MembershipChange) => void;
  readonly onTransfer: (leader: NodeId, to: NodeId) => void;
  readonly onReadRequest: (id: number) => void;
  /** Called when a leader confirms a follower's read without heartbeats. */
  readonly onFollowerReadConfirmed: (follower: NodeId) => void;
}

/**
 * Patches `Raft.prototype` to report `ready()` calls, reads, membership changes and transfers, so that production code
 * needs no hooks. Returns a function that removes the patch.
 */
export function observeRaftInstances(observer: RaftObserver): () => void {
  // Detaching these methods is safe, because the wrappers below invoke them with `.call(this)`.
  // oxlint-disable-next-line typescript/unbound-method
  const { ready: originalReady, readIndex: originalRead, confirmFollowerRead: originalConfirm } = Raft.prototype;
  // oxlint-disable-next-line typescript/unbound-method
  const { proposeMembership: originalPropose, transferLeader: originalTransfer } = Raft.prototype;
  Raft.prototype.proposeMembership = function observed(this: Raft, change: MembershipChange): ProposeResult {
    observer.onMembershipProposed(this.status(), change);
    return originalPropose.call(this, change);
  };
  Raft.prototype.transferLeader = function observed(this: Raft, to: NodeId): void {
    observer.onTransfer(this.status().id, to);
    originalTransfer.call(this, to);
  };
  Raft.prototype.ready = function observed(this: Raft): Ready {
    const ready = originalReady.call(this);
    observer.onReady(ready);
    return ready;
  };
  Raft.prototype.readIndex = function observed(this: Raft, id: number): void {
    observer.onReadRequest(id);
    originalRead.call(this, id);
  };
  Raft.prototype.confirmFollowerRead = function observed(
    this: Raft,
    follower: NodeId,
    term: Term,
  ): LogIndex | undefined {
    const index = originalConfirm.call(this, follower, term);
    if (index !== undefined) observer.onFollowerReadConfirmed(follower);
    return index;
  };
  return () => {
    Raft.prototype.proposeMembership = originalPropose;
    Raft.prototype.transferLeader = originalTransfer;
    Raft.prototype.confirmFollowerRead = originalConfirm;
    Raft.prototype.ready = originalReady;
    Raft.prototype.readIndex = originalRead;
  };
}
