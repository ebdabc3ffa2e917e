// Subject alternative names (RFC 5280 §4.2.1.6).
import { parseIp } from '@lockstep/net/ip-address';
import { type Der, tagExplicit, tagImplicit, sequence, utf8String, buildTaggedValue } from './der.ts';

export interface OtherName {
  readonly oid: string;
  readonly oidDer: Uint8Array;
  readonly value: string;
}

/** A certificate's subject alternative names, normalized and ready to encode. */
export interface AlternativeNames {
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  /** IP addresses of 4 or 16 bytes each. */
  readonly ips: readonly Uint8Array[];
  readonly uris: readonly string[];
  readonly others: readonly OtherName[];
}

export const emptyAlternativeNames: AlternativeNames = { dns: [], emails: [], ips: [], uris: [], others: [] };

export function countAlternativeNames(names: AlternativeNames): number {
  return names.dns.length + names.emails.length + names.ips.length + names.uris.length + names.others.length;
}

const ascii = (text: string): Buffer => Buffer.from(text, 'latin1');

export function encodeGeneralNames(names: AlternativeNames): Der {
  // The order is that of Vault.
  const parts: Der[] = [];
  for (const { oidDer, value } of names.others) parts.push(tagExplicit(0, oidDer, tagExplicit(0, utf8String(value))));
  for (const name of names.dns) parts.push(tagImplicit(2, ascii(name)));
  for (const email of names.emails) parts.push(tagImplicit(1, ascii(email)));
  for (const ip of names.ips) parts.push(tagImplicit(7, ip));
  for (const uri of names.uris) parts.push(tagImplicit(6, ascii(uri)));
  return sequence(...parts);
}

/** Builds a URI GeneralName, as used in distribution points and access descriptions. */
export const encodeUriName = (uri: string): Der => buildTaggedValue(0x86, [ascii(uri)]);

/**
 * Parses an IP address. IPv4 and IPv4-mapped addresses yield four bytes. Returns undefined if the address is invalid or
 * has a zone.
 */
export function parseIpAddress(text: string): Uint8Array | undefined {
  const address = parseIp(text);
  return address === undefined ? undefined : Uint8Array.from(address.toByteArray());
}

/** Converts an IPv4-mapped IPv6 address (RFC 4291 §2.5.5.2) to four bytes, so that IPv4 rules apply to it. */
export function unmapIpv4(bytes: Uint8Array): Uint8Array {
  const mapsIpv4 =
    bytes.length === 16 &&
    bytes.subarray(0, 10).every((byte) => byte === 0) &&
    bytes[10] === 0xff &&
    bytes[11] === 0xff;
  return mapsIpv4 ? bytes.subarray(12) : bytes;
}

/** An IP network: a base address and a prefix length. */
export interface IpNetwork {
  readonly bytes: Uint8Array;
  readonly prefixBits: number;
}

/**
 * Parses CIDR notation, such as `10.0.0.0/8`. Clears host bits, like Go's `net.ParseCIDR`.
 * Returns undefined if it is invalid.
 */
export function parseIpNetwork(text: string): IpNetwork | undefined {
  const [address = '', prefix = '', more] = text.split('/');
  const bytes = parseIpAddress(address);
  if (bytes === undefined || more !== undefined || !/^(0|[1-9]\d{0,2})$/.test(prefix)) return undefined;
  const prefixBits = Number(prefix);
  if (prefixBits > bytes.length * 8 || (bytes.length === 4 && address.includes(':'))) return undefined;
  return { bytes: bytes.map((byte, at) => byte & maskByte(prefixBits, at)), prefixBits };
}

export function isIpInNetwork(ip: Uint8Array, { bytes, prefixBits }: IpNetwork): boolean {
  if (ip.length !== bytes.length) return false;
  return bytes.every((byte, at) => ((byte ^ (ip[at] ?? 0)) & maskByte(prefixBits, at)) === 0);
}

/** Returns the network mask, with the same length as the address. */
export function getNetworkMask({ bytes, prefixBits }: IpNetwork): Uint8Array {
  return Uint8Array.from(bytes, (_, at) => maskByte(prefixBits, at));
}

function maskByte(prefixBits: number, at: number): number {
  const bits = Math.min(8, Math.max(0, prefixBits - at * 8));
  return (0xff << (8 - bits)) & 0xff;
}

export function formatIpAddress(ip: Uint8Array): string {
  if (ip.length === 4) return ip.join('.');
  const groups = Array.from({ length: 8 }, (_, i) => (((ip[2 * i] ?? 0) << 8) | (ip[2 * i + 1] ?? 0)).toString(16));
  return groups.join(':');
}
