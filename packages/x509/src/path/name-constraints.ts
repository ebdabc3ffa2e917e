// Name constraints (RFC 5280 §4.2.1.10).
import { isIP } from 'node:net';
import type { DerReader } from '../der-reader.ts';
import { hostnameLengthMax } from '../limits.ts';
import * as oids from '../oids.ts';
import { getAttributeValues, canonicalizeDistinguishedName } from './distinguished-name.ts';

export interface GeneralName {
  /** DER tag that identifies the type of name, such as DNS name, email address or URI. */
  readonly form: number;
  /** The name's content as a Latin-1 string, or its canonical string if it is a directory name. */
  readonly value: string;
}

export interface NameConstraintSubtrees {
  readonly permitted: readonly GeneralName[];
  readonly excluded: readonly GeneralName[];
}

/** The DER tag of each type of name. */
export const forms = {
  other: 0xa0,
  email: 0x81,
  dns: 0x82,
  x400: 0xa3,
  directory: 0xa4,
  edi: 0xa5,
  uri: 0x86,
  ip: 0x87,
  id: 0x88,
};

/**
 * Reports whether a CA's name constraints allow a name. A malformed or unsupported name fails if the CA constrains
 * names of that type.
 */
export function satisfiesNameConstraints(name: GeneralName, subtrees: NameConstraintSubtrees): boolean {
  const permitted = subtrees.permitted.filter(({ form }) => form === name.form);
  const excluded = subtrees.excluded.filter(({ form }) => form === name.form);
  if (permitted.length + excluded.length === 0) return true;
  const isWithin = createMatcher(name);
  if (isWithin === undefined) return false;
  // For emails and URIs, excluding a host also excludes its subdomains, as in Go and Vault. RFC 5280 excludes only the
  // exact host.
  const excludesSubdomains = name.form === forms.email || name.form === forms.uri;
  const isExcludedBy = (base: string): boolean =>
    isWithin(base) || (excludesSubdomains && isWithin(`.${base}`)) || wildcardCovers(name, base);
  if (excluded.some(({ value }) => isExcludedBy(value))) return false;
  return permitted.length === 0 || permitted.some(({ value }) => isWithin(value));
}

/** Reports whether the subtree `base` contains every name of `subtree`. */
export function isWithinSubtree({ form, value }: GeneralName, base: GeneralName): boolean {
  if (form !== base.form) return false;
  if (value === base.value || base.value === '') return true;
  if (form === forms.directory) return value.startsWith(base.value);
  if (form === forms.ip) {
    const size = value.length / 2;
    const hasLongerMask = isInNetwork(value.slice(size), base.value.slice(size).repeat(2));
    return hasLongerMask && isInNetwork(value.slice(0, size), base.value);
  }
  if (form !== forms.dns && form !== forms.email && form !== forms.uri) return false;
  const host = form === forms.email ? value.slice(value.lastIndexOf('@') + 1) : value;
  return matchesHost(host, base.value) || (form === forms.dns && host.endsWith(`.${base.value}`));
}

function createMatcher({ form, value }: GeneralName): ((base: string) => boolean) | undefined {
  if (form === forms.directory) return (base) => value.startsWith(base);
  if (form === forms.ip) return [4, 16].includes(value.length) ? (base) => isInNetwork(value, base) : undefined;
  if (form === forms.dns)
    return isHost(value.replace(/^\*\./, ''))
      ? (base) => matchesHost(value, base) || value.endsWith(`.${base}`)
      : undefined;
  if (form === forms.email) {
    const host = /^[\w.!#$%&'*+/=?^`{|}~-]+@(.*)$/.exec(value)?.[1] ?? '';
    return isHost(host) ? (base) => value === base || matchesHost(host, base) : undefined;
  }
  if (form !== forms.uri) return undefined;
  const host = /^[a-z][a-z\d+.-]*:\/\/(?:[^/?#@\\]*@)?([^/?#:]*)(?::\d*)?(?:[/?#]|$)/.exec(value)?.[1] ?? '';
  return isHost(host) && isIP(host) === 0 ? (base) => matchesHost(host, base) : undefined;
}

const isHost = (text: string): boolean => text.length <= hostnameLengthMax && /^[\w-]+(\.[\w-]+)*$/.test(text);

const matchesHost = (host: string, base: string): boolean =>
  base === '' || (base.startsWith('.') ? host.endsWith(base) : host === base);

/**
 * Reports whether a wildcard DNS name matches the hostname `base`. For example, `*.example.com` matches
 * `pay.example.com`.
 */
function wildcardCovers({ form, value }: GeneralName, base: string): boolean {
  return form === forms.dns && value.startsWith('*.') && base.slice(base.indexOf('.') + 1) === value.slice(2);
}

/** Reports whether `address` is in `network`, which is encoded as an address followed by its mask. */
function isInNetwork(address: string, network: string): boolean {
  if (network.length !== 2 * address.length) return false;
  for (let i = 0; i < address.length; i++)
    if (((address.charCodeAt(i) ^ network.charCodeAt(i)) & network.charCodeAt(address.length + i)) !== 0) return false;
  return true;
}

/** Returns the names in a subject that constraints apply to: the subject itself and its email addresses. */
export function getSubjectNames(subject: Uint8Array): readonly GeneralName[] {
  const value = canonicalizeDistinguishedName(subject);
  const emails = getAttributeValues(subject, oids.emailAddress).map((email) => normalize(forms.email, email));
  return value === '' ? [] : [{ form: forms.directory, value }, ...emails];
}

/**
 * Returns the certificate's common names that look like hostnames. As in OpenSSL, DNS name constraints apply to them.
 * Returns none if the certificate has a DNS alternative name.
 */
export function getHostnamesFromCommonName(leaf: {
  readonly subject: Uint8Array;
  readonly dnsNames: readonly string[];
}): readonly GeneralName[] {
  if (leaf.dnsNames.length > 0) return [];
  const hosts = getAttributeValues(leaf.subject, oids.commonName).filter(
    (name) => name.includes('.') && /^[\w*.-]+$/.test(name),
  );
  return hosts.map((host) => normalize(forms.dns, host));
}

export function readNameConstraints(from: DerReader): NameConstraintSubtrees {
  const [permitted = [], excluded = []] = [0xa0, 0xa1].map((tag) =>
    from.peek === tag ? from.enter(tag).readAll(readSubtree) : [],
  );
  from.finish();
  if (permitted.length + excluded.length === 0) from.refuse('name constraints are empty');
  return { permitted, excluded };
}

function readSubtree(from: DerReader): GeneralName {
  const subtree = from.enter(0x30);
  const base = readGeneralName(subtree);
  // Reject any remaining fields, because RFC 5280 does not allow a subtree's `minimum` and `maximum`.
  subtree.finish();
  if (base.form === forms.ip && ![8, 32].includes(base.value.length)) from.refuse('an IP range must be 8 or 32 bytes');
  return base;
}

export function readGeneralName(from: DerReader): GeneralName {
  const { tag, content } = from.any();
  if (!Object.values(forms).includes(tag)) from.refuse('a name has an unknown form');
  return normalize(
    tag,
    tag === forms.directory ? canonicalizeDistinguishedName(content) : Buffer.from(content).toString('latin1'),
  );
}

/** Converts hosts to lower case. The local part of an email address is case-sensitive. */
function normalize(form: number, value: string): GeneralName {
  if (form === forms.dns || form === forms.uri) return { form, value: value.toLowerCase() };
  if (form !== forms.email) return { form, value };
  const hostStart = value.lastIndexOf('@') + 1;
  return { form, value: value.slice(0, hostStart) + value.slice(hostStart).toLowerCase() };
}
