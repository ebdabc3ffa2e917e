import { algorithmNamed, type SignatureAlgorithm, type SigningKey, signatureAlgorithm } from '@lockstep/x509/sign-der';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';

/** Returns the issuer's configured signature algorithm for CRLs and OCSP responses, or its key's default. */
export function revocationAlgorithm({ record }: ParsedIssuer, key: SigningKey): SignatureAlgorithm {
  return algorithmNamed(record.revocationSignatureAlgorithm, key.record) ?? signatureAlgorithm(key.record);
}
