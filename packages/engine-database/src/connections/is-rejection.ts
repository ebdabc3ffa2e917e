import { LockstepError } from '@lockstep/contract/errors';

/** Returns whether a database rejected an operation. After other errors, such as timeouts, the outcome is unknown. */
export function isRejectedByDatabase(
  error: unknown,
): error is LockstepError & { readonly code: 'failed-precondition' } {
  return error instanceof LockstepError && error.code === 'failed-precondition';
}
