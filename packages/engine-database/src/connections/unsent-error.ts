import { LockstepError } from '@lockstep/contract/errors';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';

/**
 * Marks the error of an operation that failed before it had a connection, and so changed nothing. Returns a copy,
 * because the error may be an abort reason that other operations throw too.
 */
export function markUnsent(error: Error): Error {
  if (!(error instanceof LockstepError)) return error;
  const copy =
    error instanceof LoginRefused ? new LoginRefused(error.message) : new LockstepError(error.code, error.message);
  return Object.assign(copy, { isUnsent: true });
}

/** Removes the mark from the error of a later step, when an earlier step of the operation has sent a statement. */
export function clearUnsent(error: unknown): unknown {
  return isUnsent(error) ? Object.assign(error, { isUnsent: false }) : error;
}

/** Returns whether an operation provably failed before its first statement. */
export function isUnsent(error: unknown): error is LockstepError {
  return error instanceof LockstepError && 'isUnsent' in error && error.isUnsent === true;
}
