// Normalizes request values so that ACL parameter rules match every equivalent spelling. The handlers reject invalid
// input later.
import { parseIpAddress, formatIpAddress } from '@lockstep/x509/general-names';
import { parseDnsName, parseHostOrEmail } from '@lockstep/x509/hostnames';
import { normalizeKeyUsage } from '@lockstep/x509/extensions';

/** Converts the host in a hostname, wildcard or email address to lower-case ASCII. */
export function canonicalizeName(text: string): string {
  return (parseHostOrEmail(text) ?? parseDnsName(text))?.name ?? text;
}

export function canonicalizeIp(text: string): string {
  const bytes = parseIpAddress(text);
  return bytes === undefined ? text : formatIpAddress(bytes);
}

export function canonicalizeKeyUsage(text: string): string {
  return normalizeKeyUsage(text).replace(/^extkeyusage/, '');
}
