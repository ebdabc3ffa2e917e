import { type Der, encode, tagExplicit, integer, integerFromBytes, sequence, encodeTime } from './der.ts';
import { type SignatureAlgorithm, type SigningKey, signDer } from './sign-der.ts';

/** The fields of a certificate (RFC 5280 §4.1). The caller must validate them. */
export interface CertificateContent {
  readonly serial: Uint8Array;
  /** DER-encoded issuer name. */
  readonly issuer: Der;
  readonly subject: Der;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly spki: Uint8Array;
  readonly extensions: readonly Der[];
}

const versionThree = encode(tagExplicit(0, integer(2)));

/** Signs a certificate and returns its DER. */
export function writeCertificate(content: CertificateContent, key: SigningKey, algorithm: SignatureAlgorithm): Buffer {
  return signDer(buildTbsCertificate(content, algorithm), key, algorithm);
}

/** Returns the signed part of a certificate (RFC 5280 §4.1.2). */
export function buildTbsCertificate(content: CertificateContent, algorithm: SignatureAlgorithm): Der {
  return sequence(
    versionThree,
    integerFromBytes(content.serial),
    algorithm.der,
    content.issuer,
    sequence(encodeTime(content.notBeforeMs), encodeTime(content.notAfterMs)),
    content.subject,
    content.spki,
    tagExplicit(3, sequence(...content.extensions)),
  );
}
