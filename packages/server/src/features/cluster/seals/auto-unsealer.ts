import { computeBackoffMs } from '@lockstep/contract/backoff';
import { unsealTimeoutMs } from '../../../limits.ts';
import { toErrorLogFields, type Logger } from '../../../telemetry/log.ts';
import type { SealController } from '../../../apply/seal-controller.ts';

/**
 * Initial delay between auto-unseal attempts. It doubles after each failure, to avoid flooding a KMS during an outage.
 */
const autoUnsealRetryMsMin = 500;
const autoUnsealRetryMsMax = 30_000;

/**
 * Unseals a node with its auto-unseal seals, retrying with backoff until one succeeds, so that a restart needs no
 * operator.
 */
export class AutoUnsealer {
  readonly #sealController: Pick<SealController, 'canAutoUnseal' | 'sealMismatch' | 'autoUnseal'>;
  readonly #log: Logger;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  readonly #closing = new AbortController();
  #inFlight: Promise<void> | undefined;
  #stopTimer: (() => void) | undefined;
  #retries = 0;

  constructor(options: {
    readonly sealController: Pick<SealController, 'canAutoUnseal' | 'sealMismatch' | 'autoUnseal'>;
    readonly log: Logger;
    readonly setTimer: (ms: number, run: () => void) => () => void;
  }) {
    this.#sealController = options.sealController;
    this.#log = options.log.named('seal');
    this.#setTimer = options.setTimer;
  }

  /** Starts an unseal attempt if one is needed and none is running. */
  wake(): void {
    const { sealMismatch } = this.#sealController;
    if (sealMismatch !== undefined) this.#log.error('unseal-failed', { error: sealMismatch });
    if (this.#inFlight !== undefined || this.#closing.signal.aborted || !this.#sealController.canAutoUnseal) return;
    this.#stopTimer?.();
    this.#inFlight = this.#attempt().finally(() => {
      this.#inFlight = undefined;
    });
  }

  /** Stops retrying and waits for any attempt in progress. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopTimer?.();
    await this.#inFlight;
  }

  async #attempt(): Promise<void> {
    try {
      await this.#sealController.autoUnseal(
        AbortSignal.any([this.#closing.signal, AbortSignal.timeout(unsealTimeoutMs)]),
      );
      this.#retries = 0;
      // A new seal configuration may have sealed the node again during the attempt.
      if (this.#sealController.canAutoUnseal) this.#scheduleRetry(0);
    } catch (error) {
      // An operator may have unsealed the node with key shares in the meantime.
      if (this.#closing.signal.aborted || !this.#sealController.canAutoUnseal) return;
      const delayMs = computeBackoffMs(this.#retries++, autoUnsealRetryMsMin, autoUnsealRetryMsMax);
      this.#log.error('unseal-failed', { ...toErrorLogFields(error), retry_in_ms: delayMs });
      this.#scheduleRetry(delayMs);
    }
  }

  #scheduleRetry(ms: number): void {
    this.#stopTimer = this.#setTimer(ms, () => this.wake());
  }
}
