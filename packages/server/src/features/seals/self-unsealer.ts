import { unsealPauseMs, unsealPauseMsMax, unsealTryMs } from '../../limits.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';

/** Unseals a node by its own seals, and tries again for as long as none of them opens it: after a power cut nobody has to come. */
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

  /** There may be something to open now. */
  wake(): void {
    if (this.#underWay !== undefined || this.#closing.signal.aborted || !this.#keeper.opensByItself) return;
    this.#stopTimer?.();
    this.#underWay = this.#try().finally(() => {
      this.#underWay = undefined;
    });
  }

  /** Resolves once nothing is under way any more. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopTimer?.();
    await this.#underWay;
  }

  async #try(): Promise<void> {
    try {
      await this.#keeper.openByItself(AbortSignal.any([this.#closing.signal, AbortSignal.timeout(unsealTryMs)]));
      this.#pauseMs = unsealPauseMs;
      // Sealed by another configuration that came meanwhile, it has to open that one.
      if (this.#keeper.opensByItself) this.#again(0);
    } catch (error) {
      // Somebody may have opened it by shares meanwhile.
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
