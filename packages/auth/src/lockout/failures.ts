import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { defaultLockout } from '@lockstep/contract/lockout';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type FailedLogin, type Failures, failuresCodec } from './facts.generated.ts';

export const failedLoginsPrefix = 'failures/';

/** `Decision.ignoresConflicts` of a failed login. */
export const everyFailureCounts = 'apply counts each of several concurrent failures';
export const lockedOutReason = 'the user is locked out after failed logins; see sys/locked-users';

/** Returns the storage key of a user's failed-login counter. Usernames are case-insensitive. */
export function failedLoginsStorageKey(name: string): string {
  return `${failedLoginsPrefix}${name.toLowerCase()}`;
}

function readFailures(state: Pick<ReadableState, 'get' | 'rewoundMs'>, key: string): Failures | undefined {
  return readTimedRecord(state, key, failuresCodec.decode, ['lastMs']);
}

export function hasFailedLogins(state: Pick<ReadableState, 'get'>, name: string): boolean {
  return state.get(failedLoginsStorageKey(name)) !== undefined;
}

/** Reports whether the user is locked out under the mount's current settings. */
export function isLockedOut(call: Pick<Call, 'mount' | 'now'> & Pick<Call, 'state'>, name: string): boolean {
  const { isOff, threshold, lockedMs } = call.mount.lockout ?? defaultLockout;
  const failed = readFailures(call.state, failedLoginsStorageKey(name));
  return !isOff && failed !== undefined && failed.count >= threshold && call.now - failed.lastMs < lockedMs;
}

export function buildFailedLoginRecord(call: Pick<Call, 'mount' | 'now'>, name: string): FailedLogin {
  const { threshold, lockedMs, resetMs } = call.mount.lockout ?? defaultLockout;
  return { name, atMs: call.now, threshold, lockedMs, resetMs };
}

/** Increments a user's failed-login count. The count restarts after a lockout expires. */
export function recordFailedLogin(state: WritableState, failed: FailedLogin): void {
  const key = failedLoginsStorageKey(failed.name);
  const before = readFailures(state, key);
  const windowMs = before !== undefined && before.count >= failed.threshold ? failed.lockedMs : failed.resetMs;
  const isWithinWindow = before !== undefined && failed.atMs - before.lastMs < windowMs;
  state.put(key, failuresCodec.encode({ count: isWithinWindow ? before.count + 1 : 1, lastMs: failed.atMs }));
}
