import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { DerReader } from './der-reader.ts';
import type { RawExtension } from './extensions.ts';
import { formatIpAddress } from './general-names.ts';
import * as oids from './oids.ts';
import { importPublicKey, computeImpliedKeyIdentifier, type PublicKey, readPublicKey } from './public-key.ts';
import { findSignatureAlgorithm, verifySignature } from './sign-der.ts';

/** The fields of an X.509 certificate that Lockstep uses. */
export interface ParsedCertificate {
  readonly der: Uint8Array;
  /** The DER TBSCertificate, which the signature covers. */
  readonly tbs: Uint8Array;
  /** Serial number in lowercase hex, without a sign byte. */
  readonly serial: string;
  /** DER-encoded issuer name. */
  readonly issuer: Uint8Array;
  readonly subject: Uint8Array;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly publicKey: PublicKey;
  /** Subject key identifier, computed from the public key if the extension is absent. */
  readonly subjectKeyId: Uint8Array;
  /** DNS subject alternative names. */
  readonly dnsNames: readonly string[];
  /** DNS, email, URI and IP subject alternative names as strings. */
  readonly names: readonly string[];
  /** Whether basicConstraints marks the certificate as a CA (RFC 5280 §4.2.1.9). */
  readonly isAuthority: boolean;
  /** Maximum number of intermediate CAs below this certificate. Undefined if unlimited. */
  readonly pathLength: number | undefined;
  readonly extensions: readonly RawExtension[];
  /** AlgorithmIdentifier in DER. */
  readonly algorithm: Uint8Array;
  readonly signature: Uint8Array;
}

/** Reads an X.509 certificate (RFC 5280 §4.1) strictly. Does not verify its signature. */
export function parseCertificate(der: Uint8Array, what: string): ParsedCertificate {
  const outer = new DerReader(der, what);
  const certificate = outer.enter(0x30);
  outer.finish();
  const tbs = certificate.next(0x30);
  const algorithm = certificate.next(0x30).whole;
  const signature = certificate.bitString();
  certificate.finish();
  const reader = certificate.inside(tbs);
  // X.509 v1 certificates omit the version field.
  reader.optional(0xa0);
  const serial = reader.positiveInteger();
  reader.next(0x30);
  const issuer = reader.next(0x30).whole;
  const validity = reader.enter(0x30);
  const notBeforeMs = validity.time();
  const notAfterMs = validity.time();
  validity.finish();
  const subject = reader.next(0x30).whole;
  const publicKey = readPublicKey(reader, what);
  const extensions = readExtensions(reader);
  return {
    der,
    tbs: tbs.whole,
    serial: Buffer.from(serial).toString('hex'),
    issuer,
    subject,
    notBeforeMs,
    notAfterMs,
    publicKey,
    subjectKeyId: extensions.subjectKeyId ?? computeImpliedKeyIdentifier(publicKey),
    dnsNames: extensions.dnsNames,
    names: extensions.names,
    isAuthority: extensions.isAuthority,
    pathLength: extensions.pathLength,
    extensions: extensions.all,
    algorithm,
    signature,
  };
}

interface Extensions {
  readonly subjectKeyId: Uint8Array | undefined;
  readonly dnsNames: readonly string[];
  readonly names: readonly string[];
  readonly isAuthority: boolean;
  readonly pathLength: number | undefined;
  readonly all: readonly RawExtension[];
}

function readExtensions(reader: DerReader): Extensions {
  let subjectKeyId: Uint8Array | undefined;
  let found: AlternativeNameStrings = { dnsNames: [], names: [] };
  let constraints: Constraints = { isAuthority: false, pathLength: undefined };
  const all: RawExtension[] = [];
  reader.optional(0x81);
  reader.optional(0x82);
  const extensions = reader.peek === 0xa3 ? reader.enter(0xa3).enter(0x30) : undefined;
  while (extensions !== undefined && !extensions.isAtEnd) {
    const whole = extensions.next(0x30);
    const extension = extensions.inside(whole);
    const id = extension.next(0x06).whole;
    all.push({ id, der: whole.whole });
    extension.optional(0x01);
    const value = extension.inside(extension.next(0x04));
    if (oids.subjectKeyIdentifier.equals(id)) subjectKeyId = value.next(0x04).content;
    if (oids.subjectAltName.equals(id)) found = readAlternativeNames(value.enter(0x30));
    if (oids.basicConstraints.equals(id)) constraints = readConstraints(value.enter(0x30));
  }
  return { subjectKeyId, ...found, ...constraints, all };
}

type Constraints = Pick<Extensions, 'isAuthority' | 'pathLength'>;

function readConstraints(from: DerReader): Constraints {
  const isAuthority = from.optional(0x01)?.content[0] === 0xff;
  if (from.isAtEnd) return { isAuthority, pathLength: undefined };
  return { isAuthority, pathLength: Number.parseInt(Buffer.from(from.positiveInteger()).toString('hex'), 16) };
}

type AlternativeNameStrings = Pick<Extensions, 'dnsNames' | 'names'>;

function readAlternativeNames(from: DerReader): AlternativeNameStrings {
  const dnsNames: string[] = [];
  const names: string[] = [];
  while (!from.isAtEnd) {
    const { tag, content } = from.any();
    if (tag === 0x82) dnsNames.push(Buffer.from(content).toString('latin1'));
    if (tag === 0x81 || tag === 0x82 || tag === 0x86) names.push(Buffer.from(content).toString('latin1'));
    if (tag === 0x87) names.push(formatIpAddress(content));
  }
  return { dnsNames, names };
}

/** Reports whether the certificate's issuer name and signature both match `issuer`. */
export function isIssuedBy(certificate: ParsedCertificate, issuer: ParsedCertificate): boolean {
  return Buffer.compare(issuer.subject, certificate.issuer) === 0 && isSignedBy(certificate, issuer);
}

/** Verifies the signature of a certificate or CRL. Returns false for an unsupported algorithm, such as SHA-1. */
export function isSignedBy(
  signed: Pick<ParsedCertificate, 'tbs' | 'algorithm' | 'signature'>,
  issuer: ParsedCertificate,
): boolean {
  const algorithm = findSignatureAlgorithm(signed.algorithm);
  if (algorithm?.type !== issuer.publicKey.type) return false;
  try {
    const key = getCertificatePublicKey(issuer, 'issuer');
    return verifySignature(signed.signature, { message: signed.tbs, key, algorithm });
  } catch (cause) {
    // An issuer stored by an older server version may have a key that is now rejected. Return false instead of
    // throwing, so that other issuers can still be tried.
    if (cause instanceof LockstepError) return false;
    throw cause;
  }
}

export const isSelfIssued = ({ issuer, subject }: ParsedCertificate): boolean => Buffer.compare(issuer, subject) === 0;

export function getCertificatePublicKey(certificate: ParsedCertificate, what: string): KeyObject {
  return importPublicKey(certificate.publicKey, what);
}
