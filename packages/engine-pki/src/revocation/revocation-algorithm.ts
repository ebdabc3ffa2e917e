import {
  findSignatureAlgorithmByName,
  type SignatureAlgorithm,
  type SigningKey,
  selectSignatureAlgorithm,
} from '@lockstep/x509/sign-der';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';

/** Returns the issuer's configured signature algorithm for CRLs and OCSP responses, or its key's default. */
export function getCrlAndOcspSignatureAlgorithm({ record }: ParsedIssuer, key: SigningKey): SignatureAlgorithm {
  return (
    findSignatureAlgorithmByName(record.revocationSignatureAlgorithm, key.record) ??
    selectSignatureAlgorithm(key.record)
  );
}
