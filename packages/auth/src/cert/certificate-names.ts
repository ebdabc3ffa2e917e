import { isSvidSubject } from '@lockstep/spiffe/svid-subject';
import * as oids from '@lockstep/x509/oids';
import { getAttributeValues } from '@lockstep/x509/path/distinguished-name';
import type { PathValidationCertificate } from '@lockstep/x509/path/path-certificate';
import { readAlternativeNames } from '@lockstep/x509/uri-names';

/** Subject attributes and subject alternative names of a certificate. */
export interface CertificateNames {
  /**
   * Empty for an SVID of Lockstep, whose common name only repeats a DNS name.
   * Several workloads can share that name, and another certificate can have it as its identity.
   */
  readonly commonName: string;
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  readonly organizations: readonly string[];
  readonly organizationalUnits: readonly string[];
}

/** Extracts a client certificate's names. */
export function readCertificateNames(certificate: PathValidationCertificate): CertificateNames {
  const { subject } = certificate;
  const uris = readAlternativeNames(certificate, 'uri', 'client certificate');
  return {
    commonName: isSvidSubject(subject, uris) ? '' : (getAttributeValues(subject, oids.commonName).at(-1) ?? ''),
    organizations: getAttributeValues(subject, oids.organization),
    organizationalUnits: getAttributeValues(subject, oids.organizationalUnit),
    dns: readAlternativeNames(certificate, 'dns', 'client certificate'),
    emails: readAlternativeNames(certificate, 'email', 'client certificate'),
    uris,
  };
}
