// The rule for credentials while the cluster delays a clock step. The true time is then `call.now` if the clocks are
// wrong, and later by the step if the machines were paused. A request is refused if the difference matters.
// See docs/design/time.md.
import { formatGoDuration } from './base/duration.ts';
import { LockstepError } from './errors.ts';

/** The two times that may be the true one. A `Call` has both members. */
export interface RequestTime {
  /** The cluster time, in milliseconds since the Unix epoch. */
  readonly now: number;
  /** The forward step that a majority of the voters' clocks shows and the cluster has not accepted, or 0. */
  readonly clockStepMs: number;
}

/**
 * Refuses a credential, presented or new, that expires within the step. It does not check for an earlier expiry.
 *
 * @param expiresMs - Milliseconds since the Unix epoch, or 0 for no expiry.
 * @throws {LockstepError} `unavailable`, with the subcode `clock-step`.
 */
export function requireExpiryOutsideStep(time: RequestTime, expiresMs: number): void {
  if (time.now < expiresMs && expiresMs <= time.now + time.clockStepMs) throw createClockStepError(time);
}

/** Like {@link requireExpiryOutsideStep}, for a credential that expires `ttlSeconds` from now. */
export function requireTtlOutsideStep(time: RequestTime, ttlSeconds: number): void {
  requireExpiryOutsideStep(time, time.now + ttlSeconds * 1_000);
}

/**
 * Refuses a request if a verdict differs between the two times. Without a step, `judge` is not called.
 *
 * @param judge - Has no side effects. A `LockstepError` counts as the verdict `false`.
 * @throws {LockstepError} `unavailable`, with the subcode `clock-step`.
 */
export function requireSameAcrossStep(time: RequestTime, judge: (nowMs: number) => boolean | number | void): void {
  if (time.clockStepMs === 0) return;
  const [before, after] = [time.now, time.now + time.clockStepMs].map((nowMs) => {
    try {
      return judge(nowMs);
    } catch (error) {
      if (error instanceof LockstepError) return false;
      throw error;
    }
  });
  if (before !== after) throw createClockStepError(time);
}

/** Creates the refusal. It is not a denial, after which clients would discard a credential that may still be valid. */
export function createClockStepError({ clockStepMs }: RequestTime): LockstepError {
  const step = formatGoDuration(Math.round(clockStepMs / 1_000));
  return new LockstepError(
    'unavailable',
    `the servers' clocks have stepped forward by ${step}, ` +
      'and the validity of a credential in this request or its response depends on whether they are right; ' +
      "an operator must correct the clocks, or run lockstep time accept on a node's machine",
    { subcode: 'clock-step' },
  );
}

/** Reports whether an error comes from {@link createClockStepError}. */
export function isClockStepError(error: unknown): error is LockstepError & { readonly subcode: 'clock-step' } {
  return error instanceof LockstepError && error.subcode === 'clock-step';
}
