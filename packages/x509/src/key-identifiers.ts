import { LockstepError } from '@lockstep/contract/errors';
import { parseCertificateForPathValidation } from './path/path-certificate.ts';

/**
 * Returns a certificate's subject key identifier, followed by its authority key identifier if it has one (RFC 5280, section
 * 4.2.1), in hex. Returns none for a certificate that path validation does not support.
 */
export function listKeyIdentifiers(der: Uint8Array): readonly string[] {
  try {
    const { subjectKeyId, authorityKeyId } = parseCertificateForPathValidation(der, 'certificate');
    return [Buffer.from(subjectKeyId).toString('hex'), authorityKeyId ?? []].flat();
  } catch (error) {
    if (error instanceof LockstepError) return [];
    throw error;
  }
}
