import { Raft } from '@lockstep/core/raft/raft';
import type { Ready } from '@lockstep/core/raft/types';

/** Callbacks for observing Raft cores. */
export interface RaftObserver {
  readonly onReady: (ready: Ready) => void;
  readonly onReadRequest: (id: number) => void;
}

/**
 * Patches `Raft.prototype` to report `ready()` and `readIndex()` calls, so that production code needs no hooks. Returns
 * a function that removes the patch.
 */
export function observeRaftInstances(observer: RaftObserver): () => void {
  // Detaching these methods is safe, because the wrappers below invoke them with `.call(this)`.
  // oxlint-disable-next-line typescript/unbound-method
  const { ready: originalReady, readIndex: originalRead } = Raft.prototype;
  Raft.prototype.ready = function observed(this: Raft): Ready {
    const ready = originalReady.call(this);
    observer.onReady(ready);
    return ready;
  };
  Raft.prototype.readIndex = function observed(this: Raft, id: number): void {
    observer.onReadRequest(id);
    originalRead.call(this, id);
  };
  return () => {
    Raft.prototype.ready = originalReady;
    Raft.prototype.readIndex = originalRead;
  };
}
