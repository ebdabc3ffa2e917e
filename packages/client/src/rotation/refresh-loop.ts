import { randomInt } from 'node:crypto';
import { getErrorMessage } from '@lockstep/contract/errors';
import { RequestError } from '../request-error.ts';
import {
  renewalDelayMsMin,
  renewalTtlFractionMax,
  renewalTtlFractionMin,
  retryDelayMsInitial,
  retryDelayMsMax,
  timerDelayMsMax,
} from './limits.ts';

/**
 * A failed renewal is retried within this fraction of the credential's remaining lifetime, unless that is less than the
 * minimum.
 */
const retryLifetimeFractionMax = 0.25;
const urgentRetryDelayMsMin = 1_000;
/**
 * Approximate time after which a credential that is dated further in the future is renewed.
 * It also bounds the requests of a machine whose own clock is behind.
 */
const misdatedRenewalDelayMs = 300_000;
/**
 * Interval at which a long timer reads the wall clock. It bounds the delay of a renewal that fell due during a suspend.
 */
const wallClockCheckIntervalMs = 15_000;

export interface BackgroundOptions {
  /**
   * Receives each failure of the background work, which is then retried with backoff. The errors contain no secrets.
   * Defaults to `process.emitWarning`.
   */
  readonly onError?: ((error: BackgroundError) => void) | undefined;
}

export interface BackgroundError extends Error {
  /** The work that failed, such as `renew the token`. It stays the same if a retry fails for another reason. */
  readonly action: string;
}

/** Schedules `work` after `ms` and returns a function that cancels it. */
export type ScheduleTimer = (ms: number, work: () => void) => () => void;

interface RefreshTask extends BackgroundOptions {
  /** Description of the task for error messages, which have the form "cannot <action>". */
  readonly action: string;
  /** Returns the delay before the next run, in milliseconds. `signal` aborts when the loop stops. */
  readonly run: (signal: AbortSignal) => Promise<number>;
  /**
   * Returns the remaining lifetime of the credential that the task renews, or 0 if there is none.
   * It shortens the backoff.
   */
  readonly getRemainingMs?: (() => number) | undefined;
  readonly schedule?: ScheduleTimer | undefined;
}

/** Runs a task repeatedly, and retries failures with exponential backoff. Runs never overlap. */
export class RefreshLoop {
  readonly #task: RefreshTask;
  readonly #stopped = new AbortController();
  #cancelTimer: (() => void) | undefined;
  #cancelWakeTimer: (() => void) | undefined;
  #running: Promise<void> | undefined;
  #isRunRequested = false;
  #retryDelayMs = retryDelayMsInitial;

  constructor(task: RefreshTask, firstDelayMs: number) {
    this.#task = task;
    this.#cancelTimer = this.#setTimer(firstDelayMs);
  }

  /**
   * Schedules an early run of the task after `delayMs`. Further calls during the delay have no effect. If a run is
   * already in progress, the task runs again afterwards.
   */
  wake(delayMs = 0): void {
    this.#cancelWakeTimer ??= this.#setTimer(delayMs);
  }

  /** Like `wake` without a delay, but it also ends the delay of an earlier call. */
  wakeNow(): void {
    this.#cancelTimers();
    this.wake();
  }

  /** Stops the loop, and resolves when the run in progress has ended. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#cancelTimers();
    await this.#running;
  }

  #setTimer(delayMs: number): (() => void) | undefined {
    if (this.#stopped.signal.aborted) return undefined;
    const { schedule = scheduleUnreferenced } = this.#task;
    return schedule(Math.min(Math.max(0, delayMs), timerDelayMsMax), () => {
      this.#cancelTimers();
      if (this.#running === undefined) this.#running = this.#run();
      else this.#isRunRequested = true;
    });
  }

  #cancelTimers(): void {
    this.#cancelTimer?.();
    this.#cancelWakeTimer?.();
    this.#cancelTimer = undefined;
    this.#cancelWakeTimer = undefined;
  }

  async #run(): Promise<void> {
    const delayMs = await this.#attempt();
    this.#running = undefined;
    this.#cancelTimer = this.#setTimer(this.#isRunRequested ? 0 : delayMs);
    this.#isRunRequested = false;
  }

  /** Runs the task once, and returns the delay before the next run. */
  async #attempt(): Promise<number> {
    const startedMs = performance.now();
    try {
      const delayMs = await this.#task.run(this.#stopped.signal);
      this.#retryDelayMs = retryDelayMsInitial;
      return delayMs;
    } catch (error) {
      if (!this.#stopped.signal.aborted) reportError(this.#task, this.#task.action, error);
      // Reset the backoff if the task ran for a long time before it failed, as an event subscription does.
      const longestMs = performance.now() - startedMs > retryDelayMsMax ? retryDelayMsInitial : this.#retryDelayMs;
      this.#retryDelayMs = Math.min(longestMs * 2, retryDelayMsMax);
      const remainingMs = this.#task.getRemainingMs?.() ?? 0;
      const urgentMs = Math.max(urgentRetryDelayMsMin, remainingMs * retryLifetimeFractionMax);
      // The jitter can halve the delay.
      const backoffMs = Math.max(longestMs, Math.min(2 * getRetryAfterMs(error), retryDelayMsMax));
      return (remainingMs > 0 ? Math.min(backoffMs, urgentMs) : backoffMs) * pickBetween(0.5, 1);
    }
  }
}

/** Returns the `Retry-After` of an overloaded node or a quota, or 0. Other refusals usually end sooner than theirs. */
function getRetryAfterMs(error: unknown): number {
  if (!(error instanceof RequestError) || error.outcome.kind !== 'refused') return 0;
  return error.subcode === 'overloaded' || error.code === 'rate-limited' ? (error.outcome.retryAfterMs ?? 0) : 0;
}

/** Returns the delay before renewing a credential that is valid for `ttlMs`: about half of it, with jitter. */
export function pickRenewalDelayMs(ttlMs: number): number {
  return Math.max(renewalDelayMsMin, ttlMs * pickBetween(renewalTtlFractionMin, renewalTtlFractionMax));
}

/**
 * Returns the lifetime from which to plan a new credential's renewal. It is short if the credential is dated in the
 * future, so that it is replaced soon after the issuer's clock is corrected.
 * Times are in milliseconds since the Unix epoch.
 */
export function computeUsableLifetimeMs(startMs: number, expiresMs: number, nowMs: number): number {
  const lifetimeMs = expiresMs - Math.max(nowMs, startMs);
  return startMs > nowMs + misdatedRenewalDelayMs ? Math.min(lifetimeMs, 2 * misdatedRenewalDelayMs) : lifetimeMs;
}

/** Passes a background failure to `onError`. Never throws, even if `onError` does. */
export function reportError({ onError }: BackgroundOptions, action: string, cause: unknown): void {
  const message = `cannot ${action}: ${getErrorMessage(cause)}`;
  const error = Object.assign(new Error(message, { cause }), { action });
  const warn = (): void => process.emitWarning(error.message, 'LockstepWarning');
  if (onError === undefined) warn();
  else invokeCallbackCatchingErrors(() => onError(error), warn);
}

/** Calls an application's callback, and passes its exception or rejection to `onFailure`. */
export function invokeCallbackCatchingErrors(callback: () => unknown, onFailure: (error: unknown) => void): void {
  new Promise((resolve) => resolve(callback())).catch(onFailure);
}

/**
 * Starts a timer that does not keep the process alive, and returns a function that cancels it. The monotonic clock
 * stands still while a machine is suspended, so the timer also fires when the wall clock has passed its time.
 */
function scheduleUnreferenced(ms: number, work: () => void): () => void {
  const wallDueMs = Date.now() + ms;
  const monotonicDueMs = performance.now() + ms;
  const check = (): void => {
    timer = start(Math.max(0, Math.min(wallDueMs - Date.now(), monotonicDueMs - performance.now())));
  };
  const start = (delayMs: number): NodeJS.Timeout =>
    (delayMs > wallClockCheckIntervalMs
      ? setTimeout(check, wallClockCheckIntervalMs)
      : setTimeout(work, delayMs)
    ).unref();
  let timer = start(ms);
  return () => clearTimeout(timer);
}

function pickBetween(min: number, max: number): number {
  const steps = 2 ** 32;
  return min + ((max - min) * randomInt(steps)) / steps;
}
