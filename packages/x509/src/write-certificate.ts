import { type Der, encode, explicit, integer, integerFromBytes, sequence, time } from './der.ts';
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

const versionThree = encode(explicit(0, integer(2)));

/** Signs a certificate and returns its DER. */
export function writeCertificate(content: CertificateContent, key: SigningKey, algorithm: SignatureAlgorithm): Buffer {
  const toBeSigned = sequence(
    versionThree,
    integerFromBytes(content.serial),
    algorithm.der,
    content.issuer,
    sequence(time(content.notBeforeMs), time(content.notAfterMs)),
    content.subject,
    content.spki,
    explicit(3, sequence(...content.extensions)),
  );
  return signDer(toBeSigned, key, algorithm);
}
