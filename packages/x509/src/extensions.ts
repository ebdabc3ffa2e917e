// Builders for X.509 extensions (RFC 5280 §4.2). Each returns a complete Extension SEQUENCE.
import { LockstepError } from '@lockstep/contract/errors';
import {
  type Der,
  derTrue,
  encode,
  tagExplicit,
  tagImplicit,
  integer,
  encodeNamedBits,
  octetString,
  oid,
  tryEncodeOid,
  sequence,
  buildTaggedValue,
  utf8String,
} from './der.ts';
import {
  type AlternativeNames,
  encodeGeneralNames,
  getNetworkMask,
  type IpNetwork,
  encodeUriName,
} from './general-names.ts';
import * as oids from './oids.ts';
import type { KeyType } from './public-key.ts';
import { DerReader } from './der-reader.ts';

/** A parsed extension that retains its encoding, so that it can be copied verbatim. */
export interface RawExtension {
  /** The object identifier in DER. */
  readonly id: Uint8Array;
  /** The complete Extension SEQUENCE in DER. */
  readonly der: Uint8Array;
}

const extension = (id: Buffer, value: Der): Der => sequence(id, octetString(value));
const critical = (id: Buffer, value: Der): Der => sequence(id, derTrue, octetString(value));

/** Returns the DER value of an extension, without the enclosing OCTET STRING. */
export function getExtensionValue({ der }: RawExtension): Uint8Array {
  const reader = new DerReader(der, 'extension').enter(0x30);
  reader.next(0x06);
  reader.optional(0x01);
  return reader.next(0x04).content;
}

/** Returns a copy of an extension that is marked as critical. */
export const markCritical = (raw: RawExtension): Der => critical(Buffer.from(raw.id), getExtensionValue(raw));

export const buildSubjectKeyIdentifier = (id: Uint8Array): Der => extension(oids.subjectKeyIdentifier, octetString(id));
export const buildAuthorityKeyIdentifier = (id: Uint8Array): Der =>
  extension(oids.authorityKeyIdentifier, sequence(tagImplicit(0, id)));

/** Builds the subjectAltName extension, which is critical if the subject is empty (RFC 5280 §4.2.1.6). */
export function buildSubjectAltName(names: AlternativeNames, { isSubjectEmpty }: { isSubjectEmpty: boolean }): Der {
  return (isSubjectEmpty ? critical : extension)(oids.subjectAltName, encodeGeneralNames(names));
}

/** Builds the basicConstraints extension for a CA. An undefined `maxPathLength` sets no limit. */
export function buildCaBasicConstraints(maxPathLength: number | undefined): Der {
  return critical(
    oids.basicConstraints,
    maxPathLength === undefined ? sequence(derTrue) : sequence(derTrue, integer(maxPathLength)),
  );
}
/** A basicConstraints extension that explicitly marks a certificate as not a CA. */
export const leafBasicConstraints: Buffer = encode(critical(oids.basicConstraints, sequence()));

/** Permitted or excluded name subtrees of a CA. The caller must validate them. */
export interface NameConstraints {
  /** DNS domains. A leading dot matches subdomains only, a convention that RFC 5280 §4.2.1.10 does not define. */
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  readonly networks: readonly IpNetwork[];
}

/** Builds the nameConstraints extension. Returns undefined if both sets are empty. */
export function buildNameConstraintsExtension(permitted: NameConstraints, excluded: NameConstraints): Der | undefined {
  const parts = [subtrees(0xa0, permitted), subtrees(0xa1, excluded)].filter((part) => part.contentLength > 0);
  return parts.length === 0 ? undefined : critical(oids.nameConstraints, sequence(...parts));
}

function subtrees(tag: number, { dns, emails, uris, networks }: NameConstraints): ReturnType<typeof buildTaggedValue> {
  const text = (kind: number, values: readonly string[]): readonly Der[] =>
    values.map((value) => sequence(tagImplicit(kind, Buffer.from(value, 'latin1'))));
  const ranges = networks.map((network) =>
    sequence(tagImplicit(7, Buffer.concat([network.bytes, getNetworkMask(network)]))),
  );
  return buildTaggedValue(tag, [...text(1, emails), ...text(2, dns), ...text(6, uris), ...ranges]);
}

export const buildCrlNumberExtension = (bytes: Der): Der => extension(oids.crlNumber, bytes);
/** Builds the extension that marks a delta CRL and identifies its base CRL (RFC 5280 §5.2.4). */
export const buildDeltaCrlIndicator = (bytes: Der): Der => critical(oids.deltaCrlIndicator, bytes);

/**
 * Builds the extension that limits a CRL's scope to certificates with one of these distribution points (RFC 5280
 * §5.2.5).
 */
export const buildIssuingDistributionPoint = (uris: readonly string[]): Der =>
  critical(oids.issuingDistributionPoint, sequence(tagExplicit(0, buildTaggedValue(0xa0, uris.map(encodeUriName)))));

/** Issuer, CRL and OCSP responder URLs to embed in a certificate. */
export interface CertificateUrls {
  readonly issuingCertificates: readonly string[];
  readonly crlDistributionPoints: readonly string[];
  readonly ocspServers: readonly string[];
  readonly deltaCrlDistributionPoints: readonly string[];
}

/** Builds the authorityInfoAccess, cRLDistributionPoints and freshestCRL extensions, omitting those without URLs. */
export function buildUrlExtensions(urls: CertificateUrls): readonly Der[] {
  const descriptions = [
    ...urls.ocspServers.map((uri) => sequence(oids.accessOcsp, encodeUriName(uri))),
    ...urls.issuingCertificates.map((uri) => sequence(oids.accessCaIssuers, encodeUriName(uri))),
  ];
  const encodeDistributionPoints = (uris: readonly string[]): Der =>
    sequence(...uris.map((uri) => sequence(tagExplicit(0, buildTaggedValue(0xa0, [encodeUriName(uri)])))));
  return [
    ...(descriptions.length === 0 ? [] : [extension(oids.authorityInfoAccess, sequence(...descriptions))]),
    ...(urls.crlDistributionPoints.length === 0
      ? []
      : [extension(oids.crlDistributionPoints, encodeDistributionPoints(urls.crlDistributionPoints))]),
    ...(urls.deltaCrlDistributionPoints.length === 0
      ? []
      : [extension(oids.freshestCrl, encodeDistributionPoints(urls.deltaCrlDistributionPoints))]),
  ];
}

/** A certificate policy (RFC 5280 §4.2.1.4). An empty qualifier is omitted. */
export interface CertificatePolicy {
  readonly oid: string;
  /** ASCII URI of the certification practice statement. */
  readonly cps: string;
  /** Text of the user notice. */
  readonly notice: string;
}

/** Builds the certificatePolicies extension. Throws `invalid-input` for a malformed OID. */
export function buildCertificatePolicies(policies: readonly CertificatePolicy[]): Der {
  const encoded = policies.map(({ oid: dotted, cps, notice }) => {
    const qualifiers = [
      ...(cps === '' ? [] : [sequence(oids.cpsQualifier, buildTaggedValue(0x16, [Buffer.from(cps, 'latin1')]))]),
      ...(notice === '' ? [] : [sequence(oids.userNoticeQualifier, sequence(utf8String(notice)))]),
    ];
    return sequence(
      requireOid('policy_identifiers', dotted),
      ...(qualifiers.length === 0 ? [] : [sequence(...qualifiers)]),
    );
  });
  return extension(oids.certificatePolicies, sequence(...encoded));
}

/** Key usage names as in Go, indexed by bit number. */
const usageNames = [
  'digitalsignature',
  'contentcommitment',
  'keyencipherment',
  'dataencipherment',
  'keyagreement',
  'certsign',
  'crlsign',
  'encipheronly',
  'decipheronly',
] as const;
type UsageBits = readonly number[];

const signingOnly: UsageBits = [0, 1, 5, 6];
/** Key usage bits allowed for each key type (RFC 8813 §3 for EC, RFC 8410 §5 for Ed25519, RFC 9881 §5 for ML-DSA). */
const usagesByKeyType: { readonly [type in KeyType]: UsageBits } = {
  rsa: [0, 1, 2, 3, 5, 6],
  ec: [...signingOnly, 4, 7, 8],
  ed25519: signingOnly,
  mldsa: signingOnly,
};

/**
 * Converts a key usage name to lower case without Go's prefix. NonRepudiation is the former name of ContentCommitment.
 */
export function normalizeKeyUsage(name: string): string {
  const lower = name.toLowerCase().replace(/^keyusage/, '');
  return lower === 'nonrepudiation' ? 'contentcommitment' : lower;
}

/**
 * Returns the normalized names in the keyUsage extension, if any.
 * Throws `invalid-input`, naming `field`, if it is malformed.
 */
export function readKeyUsage(extensions: readonly RawExtension[], field: string): readonly string[] {
  const found = extensions.find(({ id }) => oids.keyUsage.equals(id));
  if (found === undefined) return [];
  const { content } = new DerReader(getExtensionValue(found), field).next(0x03);
  return usageNames.filter((_, bit) => ((content[1 + (bit >> 3)] ?? 0) & (0x80 >> (bit & 7))) !== 0);
}

/** Converts `key_usage` names to bit numbers. Throws `invalid-input` for unknown or CA-only usages. */
export function parseLeafKeyUsage(names: readonly string[]): UsageBits {
  return names.map((name) => {
    const normalized = normalizeKeyUsage(name);
    const bit = usageNames.findIndex((known) => known === normalized);
    if (bit < 0) throw new LockstepError('invalid-input', `key_usage "${name}" is not known`);
    if (bit === 5 || bit === 6)
      throw new LockstepError('invalid-input', `key_usage "${name}" is for certificate authorities only`);
    return bit;
  });
}

/**
 * Builds the keyUsage extension without the bits that the key type cannot use, such as keyAgreement for RSA. Returns
 * undefined if none remain.
 */
export function buildKeyUsage(bits: UsageBits, type: KeyType): Der | undefined {
  const left = bits.filter((bit) => usagesByKeyType[type].includes(bit));
  return left.length === 0 ? undefined : critical(oids.keyUsage, encodeNamedBits(left));
}

/** Builds a CA's keyUsage extension: keyCertSign, cRLSign and the usages in `names`. */
export function buildCaKeyUsage(names: readonly string[]): Der {
  const others = names.filter((name) => !/^(keyusage)?(certsign|crlsign)$/i.test(name));
  return critical(oids.keyUsage, encodeNamedBits([...new Set([5, 6, ...parseLeafKeyUsage(others)])]));
}
export const defaultCaKeyUsage: Buffer = encode(buildCaKeyUsage([]));

/** Maps Go's extended key usage names to OIDs. */
const purposes: ReadonlyMap<string, Buffer> = new Map([
  ['any', oid('2.5.29.37.0')],
  ['serverauth', oid('1.3.6.1.5.5.7.3.1')],
  ['clientauth', oid('1.3.6.1.5.5.7.3.2')],
  ['codesigning', oid('1.3.6.1.5.5.7.3.3')],
  ['emailprotection', oid('1.3.6.1.5.5.7.3.4')],
  ['ipsecendsystem', oid('1.3.6.1.5.5.7.3.5')],
  ['ipsectunnel', oid('1.3.6.1.5.5.7.3.6')],
  ['ipsecuser', oid('1.3.6.1.5.5.7.3.7')],
  ['timestamping', oid('1.3.6.1.5.5.7.3.8')],
  ['ocspsigning', oid('1.3.6.1.5.5.7.3.9')],
  ['microsoftservergatedcrypto', oid('1.3.6.1.4.1.311.10.3.3')],
  ['netscapeservergatedcrypto', oid('2.16.840.1.113730.4.1')],
  ['microsoftcommercialcodesigning', oid('1.3.6.1.4.1.311.2.1.22')],
  ['microsoftkernelcodesigning', oid('1.3.6.1.4.1.311.61.1.1')],
]);

export interface ExtendedKeyUsageOptions {
  readonly server_flag: boolean;
  readonly client_flag: boolean;
  readonly code_signing_flag: boolean;
  readonly email_protection_flag: boolean;
  readonly ext_key_usage: readonly string[];
  readonly ext_key_usage_oids: readonly string[];
}

/**
 * Builds the extKeyUsage extension for a role, or returns undefined if it has no usages. Throws `invalid-input` for an
 * unknown name or malformed OID.
 */
export function buildExtendedKeyUsage(role: ExtendedKeyUsageOptions): Der | undefined {
  const names = [
    ...(role.server_flag ? ['serverauth'] : []),
    ...(role.client_flag ? ['clientauth'] : []),
    ...(role.code_signing_flag ? ['codesigning'] : []),
    ...(role.email_protection_flag ? ['emailprotection'] : []),
    ...role.ext_key_usage,
  ];
  const wanted = [
    ...names.map((name) => {
      const known = purposes.get(name.toLowerCase().replace(/^extkeyusage/, ''));
      if (known === undefined) throw new LockstepError('invalid-input', `ext_key_usage "${name}" is not known`);
      return known;
    }),
    ...role.ext_key_usage_oids.map((dotted) => requireOid('ext_key_usage_oids', dotted)),
  ];
  const distinct = wanted.filter((id, at) => wanted.findIndex((other) => other.equals(id)) === at);
  return distinct.length === 0 ? undefined : extension(oids.extendedKeyUsage, sequence(...distinct));
}

function requireOid(field: string, dotted: string): Buffer {
  const encoded = tryEncodeOid(dotted);
  if (encoded === undefined)
    throw new LockstepError('invalid-input', `${field} holds "${dotted}", which is not an object identifier`);
  return encoded;
}
