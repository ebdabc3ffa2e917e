// The schedule on which a certificate authority or a signing key is replaced. The functions are pure.

/**
 * The period in which an authority is valid, in milliseconds since the Unix epoch. For a backdated certificate,
 * `startMs` is the time of signing. Its notBefore time would make an authority that lives for seconds due at once.
 */
export interface Lifetime {
  readonly startMs: number;
  readonly endMs: number;
}

/** An authority that is published but does not sign yet. */
export interface Successor extends Lifetime {
  /** The time by which verifiers should have fetched it. Use 0 if they need not, as for an intermediate CA. */
  readonly distributedMs: number;
  /** True if a verifier has reported a trust bundle that is older than the successor. */
  readonly hasLateReporters?: boolean;
}

export interface RotationPlan {
  /** `active` if the current authority has no usable successor. */
  readonly stage: 'active' | 'prepared';
  readonly nextStep: 'prepare' | 'activate';
  /** When the step is due, in whole milliseconds since the Unix epoch. It may be in the past. */
  readonly dueMs: number;
  /** True if activation is later than scheduled, because verifiers need time to fetch the successor. */
  readonly isDelayed: boolean;
  /**
   * Set if activation waits only for late reporters. `dueMs` is then the deadline, so plan again when they may have
   * reported.
   */
  readonly isAwaitingReporters?: true;
}

/**
 * Returns the stage of a rotation and its next step.
 *
 * The successor is prepared at half of the current lifetime, and activated at two thirds. A successor with a much
 * shorter lifetime is activated after a third of its own, so that there is time to rotate it in turn.
 * An expired successor is prepared again.
 *
 * Activation waits for `distributedMs` and for late reporters, but only for half of the time that both authorities had
 * left when the successor was signed. So the current authority never expires while it waits.
 */
export function planRotation(current: Lifetime, next: Successor | undefined, nowMs: number): RotationPlan {
  if (next === undefined || next.endMs <= nowMs) {
    const dueMs = Math.min(interpolate(current, 1 / 2), next?.endMs ?? Number.POSITIVE_INFINITY);
    return { stage: 'active', nextStep: 'prepare', dueMs, isDelayed: false };
  }
  const scheduledMs = Math.min(interpolate(current, 2 / 3), interpolate(next, 1 / 3));
  const deadlineMs = interpolate({ startMs: next.startMs, endMs: Math.min(current.endMs, next.endMs) }, 1 / 2);
  const dueMs = Math.max(scheduledMs, Math.min(next.distributedMs, deadlineMs));
  if (next.hasLateReporters === true && dueMs <= nowMs && nowMs < deadlineMs)
    return { stage: 'prepared', nextStep: 'activate', dueMs: deadlineMs, isDelayed: true, isAwaitingReporters: true };
  return { stage: 'prepared', nextStep: 'activate', dueMs, isDelayed: dueMs > scheduledMs };
}

/**
 * Returns the longest TTL that a rotating authority can give at all times: the third of its lifetime that follows
 * activation.
 */
export const computeLeafTtlSecondsMax = (authorityTtlSeconds: number): number => Math.floor(authorityTtlSeconds / 3);

const interpolate = ({ startMs, endMs }: Lifetime, fraction: number): number =>
  startMs + Math.floor((endMs - startMs) * fraction);

/** Returns the `delayed_by` field of a status. `otherwise` describes the wait for `distributedMs`. */
export const describeDelay = (plan: RotationPlan, otherwise: string): string =>
  plan.isAwaitingReporters === true
    ? 'late reporters, which lack the new trust bundle'
    : plan.isDelayed
      ? otherwise
      : '';
