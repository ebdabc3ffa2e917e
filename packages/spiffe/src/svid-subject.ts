// The subject of the X.509-SVIDs that Lockstep mints. SPIFFE ignores it, but many servers know a client by nothing
// else.
import { hash } from 'node:crypto';
import type { Der } from '@lockstep/x509/der';
import * as oids from '@lockstep/x509/oids';
import { getAttributeValues } from '@lockstep/x509/path/distinguished-name';
import { buildSubjectName } from '@lockstep/x509/subject';

/** `ub-common-name` in RFC 5280, appendix A.1. */
const commonNameLengthMax = 64;

/**
 * Returns a subject that differs for each SPIFFE ID. As in SPIRE, its common name is the first DNS name, if that fits.
 */
export function buildSvidSubject(spiffeId: string, [dnsName]: readonly string[]): Der {
  const commonName = dnsName !== undefined && dnsName.length <= commonNameLengthMax ? dnsName : undefined;
  return buildSubjectName([], { commonName, serialNumber: computeSerialNumber(spiffeId), userIds: [] });
}

/** Reports whether `buildSvidSubject` gave a certificate its DER `subject`, for one of the certificate's `uris`. */
export function isSvidSubject(subject: Uint8Array, uris: readonly string[]): boolean {
  const [uri] = uris;
  if (uri === undefined || uris.length > 1) return false;
  return getAttributeValues(subject, oids.serialNumber).includes(computeSerialNumber(uri));
}

const computeSerialNumber = (spiffeId: string): string => hash('sha256', spiffeId).slice(0, 32);
