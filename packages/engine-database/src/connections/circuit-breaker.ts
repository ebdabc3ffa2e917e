import { LockstepError } from '@lockstep/contract/errors';
import { untilAborted } from '@lockstep/contract/until-aborted';

/** Interval between probes of a database while a call to it is pending. A healthy database answers in milliseconds. */
const slowCallProbeIntervalMs = 2_000;
/** Time after the start of a probe during which calls wait for it, so that a recovered database is used at once. */
const probeWaitMs = 1_000;

/**
 * Refuses calls to a database that is unavailable, so that clients do not wait for their deadlines.
 *
 * Only a probe opens or closes the breaker. A call that is slow or finds the database unavailable merely starts a
 * probe, because the cause may be one role's statements or a client that has disconnected.
 * At most one probe runs at a time, and none runs without calls.
 */
export class CircuitBreaker {
  readonly #name: string;
  readonly #check: (signal: AbortSignal) => Promise<void>;
  readonly #pendingCalls = new Set<AbortController>();
  readonly #disposed = new AbortController();
  /** The probe in progress. Calls wait for it until `waitSignal` aborts. */
  #probe: { readonly done: Promise<void>; readonly waitSignal: AbortSignal } | undefined;
  /** Error message of the last probe, while the breaker is open. */
  #failure: string | undefined;
  #successCount = 0;

  /**
   * @param name - Name of the connection, for error messages.
   * @param check - The probe. Any result other than an `unavailable` error shows that the database responds.
   */
  constructor(name: string, check: (signal: AbortSignal) => Promise<void>) {
    this.#name = name;
    this.#check = check;
  }

  get isOpen(): boolean {
    return this.#failure !== undefined;
  }

  /** Throws `unavailable` if the breaker is open, unless a probe closes it within `probeWaitMs`. */
  async requireClosed(): Promise<void> {
    if (!this.isOpen) return;
    this.#startProbe();
    if (this.#probe !== undefined) await untilAborted(this.#probe.done, this.#probe.waitSignal).catch(() => undefined);
    if (this.#failure === undefined) return;
    throw new LockstepError(
      'unavailable',
      `the database of connection "${this.#name}" is unavailable (${this.#failure}); retry when it responds again`,
    );
  }

  /** Runs a call. The signal that it receives also aborts when the breaker opens. */
  async watch<T>(signal: AbortSignal, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const controller = new AbortController();
    const timer = setInterval(() => this.#startProbe(), slowCallProbeIntervalMs);
    this.#pendingCalls.add(controller);
    try {
      const result = await call(AbortSignal.any([signal, controller.signal]));
      this.#successCount++;
      return result;
    } catch (error) {
      if (isUnavailable(error) && !this.isOpen) this.#startProbe();
      throw error;
    } finally {
      clearInterval(timer);
      this.#pendingCalls.delete(controller);
    }
  }

  /** Ends the probe in progress, and starts no more. */
  async dispose(): Promise<void> {
    this.#disposed.abort();
    await this.#probe?.done;
  }

  #startProbe(): void {
    if (this.#probe !== undefined || this.#disposed.signal.aborted) return;
    this.#probe = { done: this.#runProbe(), waitSignal: AbortSignal.timeout(probeWaitMs) };
  }

  async #runProbe(): Promise<void> {
    const successCount = this.#successCount;
    const { signal } = this.#disposed;
    const failure = await this.#check(signal).then(
      () => undefined,
      (error: unknown) => (isUnavailable(error) ? error.message : undefined),
    );
    this.#probe = undefined;
    if (signal.aborted) return;
    // A call that succeeded during the probe shows that the database responds.
    this.#failure = successCount === this.#successCount ? failure : undefined;
    if (this.isOpen) for (const call of this.#pendingCalls) call.abort();
  }
}

function isUnavailable(error: unknown): error is LockstepError {
  return error instanceof LockstepError && error.code === 'unavailable';
}
