import { findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import { unwrapRootKeyWithAutoSeal } from '@lockstep/seal/root-key';
import { unsealTimeoutMs } from '../../../limits.ts';
import { toErrorLogFields, type Logger } from '../../../telemetry/log.ts';
import type { SealController } from '../../../apply/seal-controller.ts';

/** Interval between seal health checks, as in Vault. */
const sealHealthCheckIntervalMs = 600_000;

interface Dependencies {
  readonly sealController: Pick<SealController, 'isSealed' | 'configuration' | 'autoSeals'>;
  readonly log: Logger;
}

/**
 * Periodically checks that each auto-unseal provider can still decrypt the root key. This reveals a disabled KMS key or
 * an expired token before the next restart. The check also keeps the providers' periodic tokens renewed.
 */
export class SealHealthMonitor {
  readonly #deps: Dependencies;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  readonly #closing = new AbortController();
  #stopTimer: () => void = () => undefined;
  #inFlight: Promise<void> | undefined;

  constructor(deps: Dependencies, setTimer: (ms: number, run: () => void) => () => void) {
    this.#deps = deps;
    this.#setTimer = setTimer;
    this.#scheduleCheck();
  }

  /** Stops the monitor and waits for any check in progress. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopTimer();
    await this.#inFlight;
  }

  #scheduleCheck(): void {
    if (this.#closing.signal.aborted) return;
    this.#stopTimer = this.#setTimer(sealHealthCheckIntervalMs, () => {
      this.#inFlight = this.#checkAll().finally(() => this.#scheduleCheck());
    });
  }

  async #checkAll(): Promise<void> {
    const { isSealed, configuration, autoSeals } = this.#deps.sealController;
    if (isSealed || configuration === undefined) return;
    const { clusterId } = configuration;
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(unsealTimeoutMs)]);
    await Promise.all(
      findLocalSealsUsedByCluster(configuration, autoSeals).map(async ({ guarded, seal }) => {
        try {
          (await unwrapRootKeyWithAutoSeal({ clusterId, guarded }, seal, signal)).wipe();
        } catch (error) {
          if (!this.#closing.signal.aborted)
            this.#deps.log.named('seal').error('seal-failing', { seal: seal.name, ...toErrorLogFields(error) });
        }
      }),
    );
  }
}
