import { LockstepError } from '@lockstep/contract/errors';

export function createClientDisconnectedError(): LockstepError {
  return new LockstepError('deadline-exceeded', 'the client has disconnected; nothing was changed by this request');
}
