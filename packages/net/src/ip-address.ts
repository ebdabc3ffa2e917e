import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

/**
 * Parses an IP address as strictly as Go's `net.ParseIP`. An IPv4-mapped address (RFC 4291, section 2.5.5.2) is
 * returned as IPv4.
 *
 * @returns Undefined for invalid input, which includes zones and the octal, hexadecimal and short forms of IPv4.
 */
export function parseIp(text: string): ipaddr.IPv4 | ipaddr.IPv6 | undefined {
  const version = isIP(text);
  if (version === 0 || text.includes('%')) return undefined;
  if (version === 4) return ipaddr.IPv4.parse(text);
  // Convert an embedded IPv4 address to hexadecimal with the URL parser first. Otherwise ipaddr.js would read ::1.2.3.4
  // as ::ffff:1.2.3.4.
  const address = ipaddr.IPv6.parse(text.includes('.') ? new URL(`http://[${text}]`).hostname.slice(1, -1) : text);
  return address.isIPv4MappedAddress() ? address.toIPv4Address() : address;
}

/** Parses an address into its IPv6 form, mapping IPv4 and ignoring a zone. Returns undefined for invalid input. */
export function parseAsIpv6(text: string): ipaddr.IPv6 | undefined {
  const address = parseIp(text.replace(/%.*$/, ''));
  return address instanceof ipaddr.IPv4 ? new ipaddr.IPv6([...ipv4MappedPrefix, ...address.octets]) : address;
}

const ipv4MappedPrefix = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];
