import { LockstepError } from '@lockstep/contract/errors';

/** The same for a token that was unwrapped, has expired, or never was. */
export function noWrappingToken(): LockstepError {
  return new LockstepError('invalid-input', 'wrapping token is not valid or does not exist');
}
