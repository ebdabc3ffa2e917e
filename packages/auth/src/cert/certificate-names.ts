import type { X509Certificate } from 'node:crypto';
import * as oids from '@lockstep/x509/oids';
import { getAttributeValues } from '@lockstep/x509/path/distinguished-name';

/** Subject attributes and subject alternative names of a certificate. */
export interface CertificateNames {
  readonly commonName: string;
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  readonly organizations: readonly string[];
  readonly organizationalUnits: readonly string[];
}

const kinds = { dns: 'DNS', emails: 'email', uris: 'URI' } as const;

/**
 * Extracts a certificate's names. Avoids `toLegacyObject`, which crashes Node 24 if OpenSSL cannot decode the
 * certificate's public key.
 */
export function readCertificateNames(certificate: X509Certificate, subject: Uint8Array): CertificateNames {
  const alternatives = parseAlternativeNames(certificate.subjectAltName ?? '');
  const filterByKind = (kind: string): readonly string[] =>
    alternatives.filter((name) => name.kind === kind).map((name) => name.value);
  return {
    commonName: getAttributeValues(subject, oids.commonName).at(-1) ?? '',
    organizations: getAttributeValues(subject, oids.organization),
    organizationalUnits: getAttributeValues(subject, oids.organizationalUnit),
    dns: filterByKind(kinds.dns),
    emails: filterByKind(kinds.emails),
    uris: filterByKind(kinds.uris),
  };
}

/**
 * Parses Node's comma-separated `subjectAltName` string. A name that contains a comma or quote is encoded as a JSON
 * string.
 */
function parseAlternativeNames(text: string): readonly { readonly kind: string; readonly value: string }[] {
  const names = text.matchAll(/(?:^|, )([\w ]+):("(?:[^"\\]|\\.)*"|[^,]*)/g);
  return [...names].map(([, kind = '', value = '']) => ({
    kind,
    value: value.startsWith('"') ? String(JSON.parse(value)) : value,
  }));
}
