// Strictly parses certificate signing requests (PKCS #10, RFC 2986) and verifies proof of possession.
import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { DerReader } from './der-reader.ts';
import { decodeOid } from './der.ts';
import type { RawExtension } from './extensions.ts';
import { type OtherName, unmapIpv4 } from './general-names.ts';
import { csrBytesMax, namesPerCertificateMax } from './limits.ts';
import * as oids from './oids.ts';
import { decodePem } from '@lockstep/contract/pem';
import { importPublicKey, type PublicKey, readPublicKey } from './public-key.ts';
import { findCsrSignatureAlgorithm, verifySignature } from './sign-der.ts';
import { decodeAsn1String } from './asn1-string.ts';

/** Maximum attributes in a CSR's subject. Enough for every known attribute type. */
export const subjectAttributesMax = 64;

const field = 'csr';

/** A CSR whose signature has been verified with its own public key. */
export interface VerifiedCsr {
  readonly publicKey: PublicKey;
  /** The whole subject in DER. */
  readonly subject: Uint8Array;
  /** The last common name of the subject, as in Go. */
  readonly commonName: string | undefined;
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
  /** Requested DNS names and email addresses. */
  readonly names: readonly string[];
  readonly ips: readonly Uint8Array[];
  readonly uris: readonly string[];
  readonly others: readonly OtherName[];
  /** Whether the CSR also requests alternative names of other types, such as directoryName. */
  readonly hasUnsupportedNames: boolean;
  /** All requested extensions, including subjectAltName. */
  readonly extensions: readonly RawExtension[];
}

/**
 * Parses and verifies a PEM CSR. Only the subjectAltName extension is interpreted. Throws `invalid-input` if the CSR is
 * invalid.
 */
export function verifyCsr(text: string): VerifiedCsr {
  if (text.trim() === '') throw new LockstepError('invalid-input', '"csr" is empty: a csr contains no data');
  const der = decodePem(text, {
    field,
    labels: ['CERTIFICATE REQUEST', 'NEW CERTIFICATE REQUEST'],
    bytesMax: csrBytesMax,
  });
  return verifyCsrDer(der);
}

/** Parses and verifies a DER CSR. See `verifyCsr`. */
export function verifyCsrDer(der: Uint8Array): VerifiedCsr {
  const outer = new DerReader(der, field);
  const request = outer.enter(0x30);
  outer.finish();
  const info = request.next(0x30);
  const algorithm = request.next(0x30).whole;
  const signature = request.bitString();
  request.finish();
  const reader = request.inside(info);
  const version = reader.positiveInteger();
  if (version.length !== 1 || version[0] !== 0) reader.refuse('the version must be 0');
  const subject = reader.next(0x30);
  const identity = readSubject(reader.inside(subject));
  const publicKey = readPublicKey(reader, field);
  const requested = readAttributes(reader.enter(0xa0));
  reader.finish();
  const key = importPublicKey(publicKey, field);
  checkSignature({ signed: info.whole, algorithm, signature, key, publicKey });
  return { publicKey, subject: subject.whole, ...identity, ...requested };
}

interface SignedInfo {
  readonly signed: Uint8Array;
  readonly algorithm: Uint8Array;
  readonly signature: Uint8Array;
  readonly key: KeyObject;
  readonly publicKey: PublicKey;
}

function checkSignature({ signed, algorithm, signature, key, publicKey }: SignedInfo): void {
  const known = findCsrSignatureAlgorithm(algorithm);
  if (known?.type !== publicKey.type)
    throw new LockstepError(
      'invalid-input',
      `${field}: the signature algorithm must use SHA-2 or SHA-1 and match the key type`,
    );
  if (!verifySignature(signature, { message: signed, key, algorithm: known }))
    throw new LockstepError('invalid-input', `${field}: the signature does not match the key in the request`);
}

/** Extracts the subject attributes that a role can take from a CSR. */
function readSubject(rdns: DerReader): Pick<VerifiedCsr, 'commonName' | 'serialNumber' | 'userIds'> {
  let commonName: string | undefined;
  let serialNumber: string | undefined;
  const userIds: string[] = [];
  let count = 0;
  while (!rdns.isAtEnd) {
    const set = rdns.enter(0x31);
    do {
      if (++count > subjectAttributesMax) set.refuse(`the subject has more than ${subjectAttributesMax} attributes`);
      const attribute = set.enter(0x30);
      const id = readOid(attribute).der;
      if (oids.commonName.equals(id)) commonName = readText(attribute);
      else if (oids.serialNumber.equals(id)) serialNumber = readText(attribute);
      else if (oids.userId.equals(id)) userIds.push(readText(attribute));
      else attribute.any();
      attribute.finish();
    } while (!set.isAtEnd);
  }
  return { commonName, serialNumber, userIds };
}

function readText(from: DerReader): string {
  const { tag, content } = from.any();
  if (tag === 0x13 || tag === 0x16) return ascii(from, content);
  return decodeAsn1String({ tag, content }) ?? from.refuse('a string is not UTF-8, ASCII, T61String or BMPString');
}

function ascii(from: DerReader, content: Uint8Array): string {
  if (content.some((byte) => byte >= 0x80)) from.refuse('a string is not ASCII');
  return Buffer.from(content).toString('latin1');
}

type RequestedNames = Pick<VerifiedCsr, 'names' | 'ips' | 'uris' | 'others' | 'hasUnsupportedNames'>;
type RequestedExtensions = RequestedNames & Pick<VerifiedCsr, 'extensions'>;
const noNames: RequestedNames = { names: [], ips: [], uris: [], others: [], hasUnsupportedNames: false };

function readAttributes(attributes: DerReader): RequestedExtensions {
  let requested: RequestedExtensions | undefined;
  while (!attributes.isAtEnd) {
    const attribute = attributes.enter(0x30);
    const id = attribute.next(0x06).whole;
    const values = attribute.enter(0x31);
    attribute.finish();
    if (!oids.extensionRequest.equals(id)) continue;
    if (requested !== undefined) attributes.refuse('there are two extension requests');
    requested = readExtensions(values.enter(0x30));
    values.finish();
  }
  return requested ?? { ...noNames, extensions: [] };
}

function readExtensions(extensions: DerReader): RequestedExtensions {
  const all: RawExtension[] = [];
  const kinds = new Set<string>();
  let requested: RequestedNames | undefined;
  while (!extensions.isAtEnd) {
    const whole = extensions.next(0x30);
    const extension = extensions.inside(whole);
    const { der: id, dotted: kind } = readOid(extension);
    all.push({ id, der: whole.whole });
    if (extension.peek === 0x01) extension.boolean();
    const value = extension.next(0x04);
    extension.finish();
    // RFC 5280 §4.2 forbids duplicate extensions. Verifiers would reject the certificate or interpret it
    // inconsistently.
    if (kinds.has(kind)) extensions.refuse(`the extension ${kind} appears twice`);
    kinds.add(kind);
    if (!oids.subjectAltName.equals(id)) continue;
    const inner = extension.inside(value);
    requested = readGeneralNames(inner.enter(0x30));
    inner.finish();
  }
  return { ...(requested ?? noNames), extensions: all };
}

/** Tags of x400Address, directoryName, ediPartyName and registeredID. */
const unsupportedNameTags: readonly number[] = [0xa3, 0xa4, 0xa5, 0x88];

function readGeneralNames(from: DerReader): RequestedNames {
  const names: string[] = [];
  const ips: Uint8Array[] = [];
  const uris: string[] = [];
  const others: OtherName[] = [];
  let hasUnsupportedNames = false;
  while (!from.isAtEnd) {
    const element = from.any();
    if (element.tag === 0x81 || element.tag === 0x82) names.push(readHostOrEmail(from, element.tag, element.content));
    else if (element.tag === 0x86) uris.push(ascii(from, element.content));
    else if (element.tag === 0x87) ips.push(readIpAddress(from, element.content));
    else if (element.tag === 0xa0) others.push(readOtherName(from.inside(element)));
    else if (unsupportedNameTags.includes(element.tag)) hasUnsupportedNames = true;
    else from.refuse('an alternative name must be a GeneralName (RFC 5280 §4.2.1.6)');
    if (names.length + ips.length + uris.length + others.length > namesPerCertificateMax)
      throw new LockstepError(
        'invalid-input',
        `${field}: a certificate must have at most ${namesPerCertificateMax} names`,
      );
  }
  return { names, ips, uris, others, hasUnsupportedNames };
}

/** Reads a DNS name or email address and checks that it cannot be mistaken for the other kind. */
function readHostOrEmail(from: DerReader, tag: number, content: Uint8Array): string {
  const text = ascii(from, content);
  if (text.includes('@') !== (tag === 0x81)) from.refuse('a DNS name has an @, or an email address has none');
  return text;
}

function readIpAddress(from: DerReader, content: Uint8Array): Uint8Array {
  if (content.length !== 4 && content.length !== 16) from.refuse('an IP address must be 4 or 16 bytes');
  return unmapIpv4(content);
}

function readOtherName(from: DerReader): OtherName {
  const { der: oidDer, dotted: oid } = readOid(from);
  const wrapper = from.enter(0xa0);
  from.finish();
  if (wrapper.peek !== 0x0c) wrapper.refuse('in an otherName, a string must be a UTF8String');
  const value = readText(wrapper);
  wrapper.finish();
  return { oid, oidDer, value };
}

/**
 * Reads an OID and requires its canonical encoding. A padded OID would evade byte-wise comparisons, and be copied into
 * the certificate.
 */
function readOid(from: DerReader): { readonly der: Uint8Array; readonly dotted: string } {
  const der = from.next(0x06).whole;
  return { der, dotted: decodeOid(der) ?? from.refuse('an object identifier is malformed') };
}
