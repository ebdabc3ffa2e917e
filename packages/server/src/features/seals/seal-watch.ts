import { sealsInCommon } from '@lockstep/seal/open-root-key';
import { unwrapWithSeal } from '@lockstep/seal/root-key';
import { sealWatchMs, unsealTryMs } from '../../limits.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';

interface Parts {
  readonly keeper: Pick<SealKeeper, 'isSealed' | 'configuration' | 'autoSeals'>;
  readonly log: Log;
}

/**
 * Periodically checks that each seal of an unsealed node can unwrap the root key. This detects a disabled key or
 * expired token before a restart needs it, and keeps periodic tokens renewed.
 */
export class SealWatch {
  readonly #parts: Parts;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  readonly #closing = new AbortController();
  #stopTimer: () => void = () => undefined;
  #underWay: Promise<void> | undefined;

  constructor(parts: Parts, setTimer: (ms: number, run: () => void) => () => void) {
    this.#parts = parts;
    this.#setTimer = setTimer;
    this.#wait();
  }

  /** Stops the monitor and waits for any check in progress. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopTimer();
    await this.#underWay;
  }

  #wait(): void {
    if (this.#closing.signal.aborted) return;
    this.#stopTimer = this.#setTimer(sealWatchMs, () => {
      this.#underWay = this.#askAll().finally(() => this.#wait());
    });
  }

  async #askAll(): Promise<void> {
    const { isSealed, configuration, autoSeals } = this.#parts.keeper;
    if (isSealed || configuration === undefined) return;
    const { clusterId } = configuration;
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(unsealTryMs)]);
    await Promise.all(
      sealsInCommon(configuration, autoSeals).map(async ({ guarded, seal }) => {
        try {
          (await unwrapWithSeal({ clusterId, guarded }, seal, signal)).wipe();
        } catch (error) {
          if (!this.#closing.signal.aborted)
            this.#parts.log.error('seal-failing', { seal: seal.name, ...faultFields(error) });
        }
      }),
    );
  }
}
