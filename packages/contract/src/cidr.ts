import { isIP } from 'node:net';
import { fieldError } from './errors.ts';

/** `10.0.0.0/8`, or an address alone as its own network. Refuses what is neither, naming the field. */
export function requireCidr(field: string, given: string): string {
  const [address = '', bits, ...more] = given.split('/');
  const version = isIP(address);
  const most = version === 6 ? 128 : 32;
  const isSound =
    version !== 0 && more.length === 0 && (bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= most));
  if (!isSound) throw fieldError(field, `has "${given}", which is no address or network such as 10.0.0.0/8`);
  return given;
}
