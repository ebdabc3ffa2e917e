import { LockstepError } from '@lockstep/contract/errors';

/**
 * Returns the error for a wrapping token that is used, expired or unknown. The cases are indistinguishable to the
 * client.
 */
export function createInvalidWrappingTokenError(): LockstepError {
  return new LockstepError('invalid-input', 'wrapping token is not valid or does not exist');
}
