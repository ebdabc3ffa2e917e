// Normalizes hostnames, wildcards and email addresses for use in certificates and role matching.
import { domainToASCII, domainToUnicode } from 'node:url';
import { hostnameLengthMax } from './limits.ts';

/** Maximum length of an email address's local part (RFC 5321 §4.5.3.1.1). */
const emailLocalPartLengthMax = 64;

const label = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
const hostname = new RegExp(`^${label}(?:\\.${label})*$`);

/**
 * Returns a hostname in lowercase ASCII (RFC 1123 §2.1), or undefined if it is invalid. Unicode is converted to
 * Punycode only if it round-trips exactly. Rejects IP addresses and lookalikes that IDNA would remap, such as
 * full-width letters and the Kelvin sign.
 */
export function normalizeHostname(text: string): string | undefined {
  const ascii = isAscii(text)
    ? text.toLowerCase()
    : toPunycode(text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase()));
  if (ascii === undefined || ascii.length > hostnameLengthMax || !hostname.test(ascii)) return undefined;
  if (ascii.includes('xn--') && !isPunycode(ascii)) return undefined;
  // Reject a name whose last label is numeric. URL parsers treat such a name as an IPv4 address (WHATWG URL standard).
  return /(?:^|\.)\d+$/.test(ascii) ? undefined : ascii;
}

/** Reports whether every `xn--` label decodes and re-encodes to itself. */
function isPunycode(ascii: string): boolean {
  const unicode = domainToUnicode(ascii);
  return !/(?:^|\.)xn--/.test(unicode) && domainToASCII(unicode) === ascii;
}

function isAscii(text: string): boolean {
  return /^[\x20-\x7e]*$/.test(text);
}

function toPunycode(text: string): string | undefined {
  if (text.length > hostnameLengthMax) return undefined;
  const ascii = domainToASCII(text);
  return ascii !== '' && domainToUnicode(ascii) === text ? ascii : undefined;
}

/** A normalized hostname, wildcard or email address. */
export interface ParsedHostOrEmail {
  /** The full name as it appears in the certificate. */
  readonly name: string;
  readonly kind: 'host' | 'wildcard' | 'email';
  /** The host part, without any `*.` or `mailbox@` prefix. */
  readonly host: string;
}

/**
 * Parses `host`, `*.host` or `mailbox@host`, and returns undefined for anything else. A `*` must be the entire leftmost
 * label (RFC 9525 §6.3).
 */
export function parseHostOrEmail(text: string): ParsedHostOrEmail | undefined {
  if (text.includes('@')) return parseEmail(text);
  if (!text.includes('*')) {
    const host = normalizeHostname(text);
    return host === undefined ? undefined : { name: host, kind: 'host', host };
  }
  const host = text.startsWith('*.') ? normalizeHostname(text.slice(2)) : undefined;
  return host === undefined ? undefined : { name: `*.${host}`, kind: 'wildcard', host };
}

/**
 * Parses an ASCII DNS name or wildcard that need not be a hostname (RFC 2181 §11). Labels may be numeric, and may have
 * underscores and hyphens anywhere. A `*` may be part of the leftmost label (RFC 6125 §6.4.3).
 * Returns undefined for anything else.
 */
export function parseDnsName(text: string): ParsedHostOrEmail | undefined {
  if (text.length > hostnameLengthMax || !/^(?:[\w-]{0,31}\*[\w-]{0,31}\.)?[\w-]{1,63}(?:\.[\w-]{1,63})*$/.test(text))
    return undefined;
  const name = text.toLowerCase();
  if (name.includes('xn--') && !isPunycode(name)) return undefined;
  return name.includes('*')
    ? { name, kind: 'wildcard', host: name.slice(name.indexOf('.') + 1) }
    : { name, kind: 'host', host: name };
}

/** Reports whether `text` has the syntax of a hostname and a numeric last label, as in `127.0.0.1` or `node.7`. */
export const isNumericHostname = (text: string): boolean =>
  /(?:^|\.)\d+$/.test(text) && hostname.test(parseDnsName(text)?.name ?? '');

/** Parses an email address whose local part is an ASCII dot-atom (RFC 5322 §3.2.3). */
function parseEmail(text: string): ParsedHostOrEmail | undefined {
  const [mailbox = '', domain = '', more] = text.split('@');
  const host = normalizeHostname(domain);
  const isAtom = /^[\w!#$%&'*+/=?^`{|}~-]+(\.[\w!#$%&'*+/=?^`{|}~-]+)*$/.test(mailbox);
  if (more !== undefined || host === undefined || !isAtom || mailbox.length > emailLocalPartLengthMax) return undefined;
  return { name: `${mailbox}@${host}`, kind: 'email', host };
}
