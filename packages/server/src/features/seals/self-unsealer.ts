import { unsealPauseMs, unsealPauseMsMax, unsealTryMs } from '../../limits.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';

/**
 * Unseals a node with its auto-unseal seals, retrying with backoff until one succeeds, so that a restart needs no
 * operator.
 */
export class SelfUnsealer {
  readonly #keeper: Pick<SealKeeper, 'opensByItself' | 'openByItself'>;
  readonly #log: Log;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  readonly #closing = new AbortController();
  #underWay: Promise<void> | undefined;
  #stopTimer: (() => void) | undefined;
  #pauseMs = unsealPauseMs;

  constructor(of: {
    readonly keeper: Pick<SealKeeper, 'opensByItself' | 'openByItself'>;
    readonly log: Log;
    readonly setTimer: (ms: number, run: () => void) => () => void;
  }) {
    this.#keeper = of.keeper;
    this.#log = of.log;
    this.#setTimer = of.setTimer;
  }

  /** Starts an unseal attempt if one is needed and none is running. */
  wake(): void {
    if (this.#underWay !== undefined || this.#closing.signal.aborted || !this.#keeper.opensByItself) return;
    this.#stopTimer?.();
    this.#underWay = this.#try().finally(() => {
      this.#underWay = undefined;
    });
  }

  /** Stops retrying and waits for any attempt in progress. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopTimer?.();
    await this.#underWay;
  }

  async #try(): Promise<void> {
    try {
      await this.#keeper.openByItself(AbortSignal.any([this.#closing.signal, AbortSignal.timeout(unsealTryMs)]));
      this.#pauseMs = unsealPauseMs;
      // A new seal configuration may have sealed the node again during the attempt.
      if (this.#keeper.opensByItself) this.#again(0);
    } catch (error) {
      // An operator may have unsealed the node with key shares in the meantime.
      if (this.#closing.signal.aborted || !this.#keeper.opensByItself) return;
      this.#log.error('unseal-failed', { ...faultFields(error), again_in_ms: this.#pauseMs });
      this.#again(this.#pauseMs);
      this.#pauseMs = Math.min(2 * this.#pauseMs, unsealPauseMsMax);
    }
  }

  #again(ms: number): void {
    this.#stopTimer = this.#setTimer(ms, () => this.wake());
  }
}
