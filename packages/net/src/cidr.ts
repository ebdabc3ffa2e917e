import { BlockList, isIP } from 'node:net';
import { fieldError } from '@lockstep/contract/errors';
import { chargeWork } from '@lockstep/contract/work-budget';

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

/** Whether an address lies in one of the networks. IPv4 written as IPv6 (`::ffff:10.0.0.1`) is IPv4. */
export function isWithin(cidrs: readonly string[], address: string): boolean {
  const plain = plainAddress(address);
  const version = isIP(plain);
  if (version === 0) return false;
  chargeWork('matching CIDR blocks', 12_000 * (cidrs.length + 1));
  const networks = new BlockList();
  for (const cidr of cidrs) {
    const [network = '', bits] = cidr.split('/');
    const family = isIP(network) === 6 ? 'ipv6' : 'ipv4';
    networks.addSubnet(network, bitsOf(network, bits), family);
  }
  return networks.check(plain, version === 6 ? 'ipv6' : 'ipv4');
}

/** The network that has this address alone. */
export function ownNetwork(address: string): string {
  const plain = plainAddress(address);
  return `${plain}/${isIP(plain) === 6 ? 128 : 32}`;
}

function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/i, '').replace(/%.*$/, '');
}

/** Whether all of a network lies in one of the others. IPv4 written as IPv6 never does: its bits are counted otherwise. */
export function isSubnet(cidr: string, of: readonly string[]): boolean {
  const [address = '', bits] = cidr.split('/');
  const narrow = bitsOf(address, bits);
  if (of.includes(cidr)) return true;
  return of.some((wide) => {
    chargeWork('matching CIDR blocks', 1_000);
    const [network = '', wideBits] = wide.split('/');
    return isIP(network) === isIP(address) && bitsOf(network, wideBits) <= narrow && isWithin([wide], address);
  });
}

function bitsOf(address: string, bits: string | undefined): number {
  return bits === undefined ? (isIP(address) === 6 ? 128 : 32) : Number(bits);
}
