// Decides which addresses challenge validation may connect to.
import { type IpNetwork, isIpInNetwork, parseIpAddress, parseIpNetwork } from '@lockstep/x509/general-names';
import type { AcmeConfig } from '../facts.generated.ts';

/** An address must be in each list of allowed networks that is set. Without one, `blockedNetworks` applies. */
export function isAllowedAddress(address: string, config: AcmeConfig): boolean {
  const bytes = parseIpAddress(address);
  if (bytes === undefined) return false;
  const isIn = (ranges: readonly string[]): boolean =>
    ranges.map(parseIpRange).some((network) => network !== undefined && isIpInNetwork(bytes, network));
  if (isIn(config.excludedRanges)) return false;
  const allowLists = [config.challengeNetworks, config.permittedRanges].filter((list) => list.length > 0);
  if (allowLists.length > 0) return allowLists.every(isIn);
  return !blockedNetworks.some((network) => isIpInNetwork(bytes, network));
}

/** Parses an address or a network. As in Vault, a network may have host bits. */
export function parseIpRange(text: string): IpNetwork | undefined {
  const [, address = '', prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const bytes = parseIpAddress(address);
  if (bytes === undefined) return undefined;
  const prefixBits = prefix === undefined ? bytes.length * 8 : Number(prefix);
  return prefixBits <= bytes.length * 8 ? { bytes, prefixBits } : undefined;
}

/**
 * Networks blocked by default to prevent SSRF: loopback, link-local, cloud metadata, multicast and reserved addresses.
 */
const blockedNetworks: readonly IpNetwork[] = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  'fe80::/10',
  'ff00::/8',
  // Azure, Alibaba, AWS and Google metadata services outside the link-local ranges.
  '168.63.129.16/32',
  '100.100.100.200/32',
  'fd00:ec2::/32',
  'fd20:ce::/32',
  // IPv6 ranges that embed an IPv4 address: IPv4-compatible (RFC 4291, also covers ::1), NAT64 (RFC 6052, 8215) and
  // 6to4 (RFC 3056).
  '::/96',
  '64:ff9b::/96',
  '64:ff9b:1::/48',
  '2002::/16',
]
  .map(parseIpNetwork)
  .filter((network) => network !== undefined);
