import { LockstepError } from '@lockstep/contract/errors';
import type { SnapshotSpaceShortage } from '@lockstep/core/peers/node-report';

/** Time for which a node reports that a transfer lacked disk space. The leader retries twice within it. */
const spaceShortageReportMs = 25_000;

/** Remembers for a short time that a snapshot transfer lacked disk space, so that the cluster's status can show it. */
export class SpaceShortageTracker {
  #last: { readonly side: SnapshotSpaceShortage; readonly untilMs: number } | undefined;

  get current(): SnapshotSpaceShortage | undefined {
    return this.#last !== undefined && performance.now() < this.#last.untilMs ? this.#last.side : undefined;
  }

  /** Records the error of a transfer, if it is a lack of space. */
  observe(side: SnapshotSpaceShortage, error: unknown): void {
    if (error instanceof LockstepError && error.code === 'disk-full')
      this.#last = { side, untilMs: performance.now() + spaceShortageReportMs };
  }

  clear(): void {
    this.#last = undefined;
  }
}
