import type { Call } from '@lockstep/contract/engine';
import { usualLockout } from '@lockstep/contract/lockout';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type FailedLogin, type Failures, failuresCodec } from './facts.generated.ts';

export const failuresPrefix = 'failures/';

/** Returns the case-insensitive key of a user's failed-login counter. */
export function failuresKey(name: string): string {
  return `${failuresPrefix}${name.toLowerCase()}`;
}

function readFailures(state: Pick<ReadableState, 'get'>, key: string): Failures | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : failuresCodec.decode(stored);
}

export function hasFailed(state: Pick<ReadableState, 'get'>, name: string): boolean {
  return state.get(failuresKey(name)) !== undefined;
}

/** Reports whether the user is locked out under the mount's current settings. */
export function isLockedOut(call: Pick<Call, 'mount' | 'now'> & Pick<Call, 'state'>, name: string): boolean {
  const { isOff, threshold, lockedMs } = call.mount.lockout ?? usualLockout;
  const failed = readFailures(call.state, failuresKey(name));
  return !isOff && failed !== undefined && failed.count >= threshold && call.now - failed.lastMs < lockedMs;
}

export function failedNow(call: Pick<Call, 'mount' | 'now'>, name: string): FailedLogin {
  const { threshold, lockedMs, resetMs } = call.mount.lockout ?? usualLockout;
  return { name, atMs: call.now, threshold, lockedMs, resetMs };
}

/**
 * Applies a failed login. The count restarts after a lockout expires, so that one more failure does not lock the user
 * out again.
 */
export function countFailure(state: WritableState, failed: FailedLogin): void {
  const key = failuresKey(failed.name);
  const before = readFailures(state, key);
  const threshold = failed.threshold || usualLockout.threshold;
  const lastsMs =
    before !== undefined && before.count >= threshold
      ? failed.lockedMs || usualLockout.lockedMs
      : failed.resetMs || usualLockout.resetMs;
  const goesOn = before !== undefined && failed.atMs - before.lastMs < lastsMs;
  state.put(key, failuresCodec.encode({ count: goesOn ? before.count + 1 : 1, lastMs: failed.atMs }));
}
