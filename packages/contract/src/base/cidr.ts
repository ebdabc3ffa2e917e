import { isIP } from 'node:net';
import { fieldError } from '../errors.ts';

/**
 * Validates a CIDR block (`10.0.0.0/8`) or a single IP address, and returns it unchanged.
 *
 * @param field - Request field to name in the error.
 * @throws {LockstepError} `invalid-input` if the value is neither.
 */
export function requireCidr(field: string, given: string): string {
  const [address = '', bits, ...more] = given.split('/');
  const version = isIP(address);
  const prefixLengthMax = version === 6 ? 128 : 32;
  const isValid =
    version !== 0 &&
    more.length === 0 &&
    (bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= prefixLengthMax));
  if (!isValid) throw fieldError(field, `has "${given}", which is not an IP address or CIDR block such as 10.0.0.0/8`);
  return given;
}
