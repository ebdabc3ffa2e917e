import type { DueJob } from '@lockstep/storage/schedule-index';
import { leasesPerExpiryBatchMax } from '../../../limits.ts';
import { FairQueue, type QueuedJob } from '../../../offload/fair-queue.ts';

/**
 * Maximum number of lease expiry batches in flight. Concurrent batches can share one log entry, and applying a large
 * entry delays requests.
 */
const concurrentLeaseBatchesMax = 4;
/**
 * Maximum number of queued lease expiry batches per mount. It is high enough that the queue does not run empty before
 * the next scan for expired leases.
 */
const queuedLeaseBatchesPerMountMax = 128;

/** Groups the due leases of each mount into batches, and lets the mounts take turns. */
export class LeaseExpiryBatcher {
  readonly #queue = new FairQueue(
    {
      runningMax: concurrentLeaseBatchesMax,
      sharedMax: concurrentLeaseBatchesMax,
      runningPerGroupMax: concurrentLeaseBatchesMax,
      waitingPerGroupMax: queuedLeaseBatchesPerMountMax,
    },
    () => undefined,
  );
  /** Storage keys of the leases in waiting and running batches. */
  readonly #keys = new Set<string>();

  /** Returns true if the lease with this storage key is in a waiting or running batch. */
  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /**
   * Queues leases of one mount that are not queued yet. Drops those that do not fit; a later scan finds them again.
   *
   * @param run - Ends one batch. Must not reject.
   */
  add(
    mount: Pick<QueuedJob, 'group' | 'tenant'>,
    leases: readonly DueJob[],
    run: (batch: readonly DueJob[]) => Promise<void>,
  ): void {
    for (let at = 0; at < leases.length; at += leasesPerExpiryBatchMax) {
      const batch = leases.slice(at, at + leasesPerExpiryBatchMax);
      const release = (): void => {
        for (const { key } of batch) this.#keys.delete(key);
      };
      const job = { name: batch[0]?.key ?? '', ...mount, run: () => run(batch).finally(release) };
      if (!this.#queue.add(job)) return;
      for (const { key } of batch) this.#keys.add(key);
    }
  }

  /** Drops waiting batches and waits for running batches to finish. */
  close(): Promise<void> {
    return this.#queue.close();
  }
}
