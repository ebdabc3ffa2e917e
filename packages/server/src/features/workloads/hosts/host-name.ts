import { fieldError } from '@lockstep/contract/errors';
import { hostNameLengthMax } from './limits.ts';

/** Without the flag `u`, no other character matches an ASCII letter. */
const pattern = /^[a-z\d](?:[a-z\d.-]*[a-z\d])?$/i;

/** @throws {LockstepError} `invalid-input` if the name is malformed, or has an upper-case letter. */
export function requireHostName(name: string): string {
  if (toHostName(name) !== name)
    throw fieldError('name', 'must be lower-case letters and digits, with "-" and "." between them');
  return name;
}

/** Returns a name in lower case, or undefined if it needs any other change to become a host's name. */
export function toHostName(name: string): string | undefined {
  return name.length <= hostNameLengthMax && pattern.test(name) ? name.toLowerCase() : undefined;
}
