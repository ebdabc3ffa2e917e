import { isIP } from 'node:net';
import { LockstepError } from '@lockstep/contract/errors';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { splitCommaList } from './comma-list.ts';

/** Maximum CIDR blocks in one list of a role. */
const roleCidrBlocksMax = 1_000;

/** Parses a comma-separated list of CIDR blocks. Returns undefined if the list is empty. */
export function parseCidrList(text: string, field: string): readonly string[] | undefined {
  const networks = splitCommaList(text);
  if (networks.length === 0) return undefined;
  if (networks.length > roleCidrBlocksMax)
    throw new LockstepError('invalid-input', `${field} must have at most ${roleCidrBlocksMax} networks`);
  for (const network of networks) {
    const [address = '', prefix = '', more] = network.split('/');
    const version = isIP(address);
    if (version === 0 || more !== undefined || !/^\d{1,3}$/.test(prefix) || Number(prefix) > (version === 4 ? 32 : 128))
      throw new LockstepError('invalid-input', `failed to validate ${field}: invalid CIDR address: ${network}`);
  }
  return networks;
}

export function containsAddress(networks: readonly string[] | undefined, ip: string): boolean {
  return networks !== undefined && isAddressInCidrs(networks, ip);
}
