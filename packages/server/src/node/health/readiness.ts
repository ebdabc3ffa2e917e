import { requestDeadlineMs } from '../../limits.ts';
import type { LogWriter } from '../../request/runtime-interfaces.ts';
import type { SealController } from '../../apply/seal-controller.ts';

/** Interval between the linearizable reads that confirm a node's readiness. */
const readinessCheckIntervalMs = 500;
/**
 * How long a node stays ready after its last successful linearizable read. Long enough to cover an election, during
 * which requests wait instead of failing.
 */
const readinessGraceMs = 3_000;
/**
 * Maximum time that `sys/health` waits for the node to become ready. It is below Kubernetes' default probe timeout of 1
 * s.
 */
const healthCheckWaitForReadyMs = 500;

/**
 * Tracks whether this node has a leader and has caught up, by completing a linearizable read at a fixed interval.
 *
 * Knowing the leader is not enough. After a change of address, a node receives heartbeats long before the leader can
 * receive its responses.
 */
export class ReadinessMonitor implements Disposable {
  readonly #runtime: Pick<LogWriter, 'confirmRead'>;
  readonly #sealController: Pick<SealController, 'isSealed'>;
  #timer: NodeJS.Timeout | undefined;
  #prepare: (() => Promise<void>) | undefined;
  #pending: Promise<void> | undefined;
  /**
   * Start time of the last successful linearizable read. The state includes every write acknowledged before this time.
   */
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /** The last time at which the node was starting or sealed, and so attempted no read. */
  #inactiveMs = performance.now();

  constructor(runtime: Pick<LogWriter, 'confirmRead'>, sealController: Pick<SealController, 'isSealed'>) {
    this.#runtime = runtime;
    this.#sealController = sealController;
  }

  get isCaughtUp(): boolean {
    return performance.now() - this.#confirmedMs < readinessGraceMs;
  }

  /** How long the node has tried to complete a read. */
  get unconfirmedMs(): number {
    return performance.now() - Math.max(this.#confirmedMs, this.#inactiveMs);
  }

  /**
   * Starts the periodic reads. `prepare` runs once, after the node has caught up and before it is reported as ready.
   */
  start(prepare: () => Promise<void>): this {
    this.#prepare = prepare;
    this.#inactiveMs = performance.now();
    this.#timer = setInterval(() => void this.#confirm(), readinessCheckIntervalMs).unref();
    return this;
  }

  /** Returns `isCaughtUp`, after waiting up to `healthCheckWaitForReadyMs` for it to become true. */
  async check(): Promise<boolean> {
    if (this.isCaughtUp) return true;
    const timeout = Promise.withResolvers<void>();
    const timer = setTimeout(timeout.resolve, healthCheckWaitForReadyMs);
    await Promise.race([this.#confirm(), timeout.promise]);
    clearTimeout(timer);
    return this.isCaughtUp;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #confirm(): Promise<void> {
    if (this.#sealController.isSealed) this.#inactiveMs = performance.now();
    if (this.#timer === undefined || this.#sealController.isSealed) return;
    this.#pending ??= this.#read()
      // Ignore a failed read. The node stops being ready if no read succeeds for `readinessGraceMs`.
      .catch(() => undefined)
      .finally(() => {
        this.#pending = undefined;
      });
    await this.#pending;
  }

  async #read(): Promise<void> {
    const startedMs = performance.now();
    await this.#runtime.confirmRead(startedMs + requestDeadlineMs);
    await this.#prepare?.();
    this.#prepare = undefined;
    this.#confirmedMs = startedMs;
  }
}
