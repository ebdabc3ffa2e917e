// Creates certificate signing requests (PKCS #10, RFC 2986) for stored keys.
import { type Der, encode, tagExplicit, integer, sequence, buildTaggedValue } from './der.ts';
import * as oids from './oids.ts';
import type { PublicKey } from './public-key.ts';
import { type SignatureAlgorithm, type SigningKey, signDer } from './sign-der.ts';

export interface CsrContent {
  readonly subject: Der;
  readonly publicKey: Pick<PublicKey, 'spki'>;
  /** Extensions to request, encoded as in a certificate. */
  readonly extensions: readonly Der[];
}

export function writeCsr(content: CsrContent, key: SigningKey, algorithm: SignatureAlgorithm): Buffer {
  return signDer(encodeCsrInfo(content), key, algorithm);
}

/** Encodes the CertificationRequestInfo, which is the signed part of a CSR. */
export function encodeCsrInfo({ subject, publicKey, extensions }: CsrContent): Buffer {
  const wanted =
    extensions.length === 0 ? [] : [sequence(oids.extensionRequest, buildTaggedValue(0x31, [sequence(...extensions)]))];
  return encode(sequence(integer(0), subject, publicKey.spki, tagExplicit(0, ...wanted)));
}
