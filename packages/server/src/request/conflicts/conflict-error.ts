import { LockstepError } from '@lockstep/contract/errors';
import type { ConflictCause } from '../../apply/apply-transaction.ts';

/** The error of a transaction that had no effect, and that may succeed if it is decided again. */
export class ConflictError extends LockstepError {
  /** Undefined if the transaction never reached the log. */
  readonly conflict: ConflictCause | undefined;

  constructor(conflict: ConflictCause | undefined) {
    super('contended', 'a concurrent request conflicted with this one; nothing was changed, try again');
    this.conflict = conflict;
  }
}

/** Returns the error that ends work whose earlier reads no longer describe the state. */
export function createRestoredError(): LockstepError {
  return new LockstepError('unavailable', 'a restore or a rewind has replaced the state; try again');
}
