import { algorithmNamed, type SignatureAlgorithm, type SigningKey, signatureAlgorithm } from '@lockstep/x509/sign-der';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';

/** How an issuer signs CRLs and OCSP answers: as it was told, or as its key does. */
export function revocationAlgorithm({ record }: ParsedIssuer, key: SigningKey): SignatureAlgorithm {
  return algorithmNamed(record.revocationSignatureAlgorithm, key.record) ?? signatureAlgorithm(key.record);
}
