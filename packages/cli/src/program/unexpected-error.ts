import { inspect } from 'node:util';
import { TextInputError } from '@lockstep/client/text-decoding';
import { LockstepError } from '@lockstep/contract/errors';
import type { Terminal } from './terminal.ts';

/**
 * Describes an error that no command has handled. Most messages may quote a secret, so they are shown only with
 * `LOCKSTEP_DEBUG`.
 */
export function describeUnexpectedError(error: unknown, environment: Terminal['environment']): string {
  if (environment['LOCKSTEP_DEBUG'] === '1') return inspect(error);
  if (error instanceof LockstepError || error instanceof TextInputError) return error.message;
  const advice = 'for the details, which may quote a secret, set LOCKSTEP_DEBUG=1';
  if (!(error instanceof Error)) return `unexpected error; ${advice}`;
  // The message of a system call has only its cause, and its path or address.
  if ('syscall' in error) return `${error.message}; for the details, set LOCKSTEP_DEBUG=1`;
  return `unexpected ${error.name}${'code' in error ? ` (${String(error.code)})` : ''}; ${advice}`;
}
