import { setTimeout as pause } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { concurrentStorageCallsMax, storageCallsPerSecondMax, waitingStorageCallsMax } from './limits.ts';

/** Runs one backend's calls to the node in order of arrival, within the limits on concurrency and rate. */
export class CallQueue {
  readonly #limiter = new ConcurrencyLimiter(
    { inFlightMax: concurrentStorageCallsMax, queuedMax: waitingStorageCallsMax },
    () => new LockstepError('rate-limited', `the plugin has ${waitingStorageCallsMax} storage calls waiting`),
  );
  /** The time at which the calls so far would have ended at the maximum rate. */
  #busyUntilMs = 0;

  /** Rejects with `rate-limited` if too many calls are waiting. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    return await this.#limiter.run(() => this.#limitRate().then(work));
  }

  /** Allows a burst of one second's calls. */
  async #limitRate(): Promise<void> {
    const nowMs = performance.now();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs - 1_000) + 1_000 / storageCallsPerSecondMax;
    if (this.#busyUntilMs > nowMs) await pause(this.#busyUntilMs - nowMs);
  }
}
