// Copies extensions from a CSR, and reports the parts of a signing request that a certificate omits.
import { type Der, decodeOid } from '@lockstep/x509/der';
import { getExtensionValue, markCritical } from '@lockstep/x509/extensions';
import { listMissingSubjectAttributes } from '@lockstep/x509/format-name';
import { formatIpAddress } from '@lockstep/x509/general-names';
import * as oids from '@lockstep/x509/oids';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { isEmptyName } from '@lockstep/x509/subject';
import type { VerifiedCsr } from '@lockstep/x509/verify-csr';
import type { RequestedNames } from '../roles/name-rules.ts';

/** Extensions that are never copied from a CSR. */
const issuerControlledExtensions = [
  oids.basicConstraints,
  oids.subjectKeyIdentifier,
  oids.authorityKeyIdentifier,
  oids.authorityInfoAccess,
  oids.crlDistributionPoints,
  oids.freshestCrl,
  // `buildLinkExtensions` copies its attributes.
  oids.subjectDirectoryAttributes,
];

/**
 * Returns a CSR's extensions, except those that the issuer controls or whose OID is in `excluded`. The SANs become
 * critical if the subject is empty (RFC 5280 §4.2.1.6).
 */
export function copyCsrExtensions(csr: VerifiedCsr, excluded: readonly Buffer[]): readonly Der[] {
  const skipped = [...issuerControlledExtensions, ...excluded];
  return csr.extensions
    .filter(({ id }) => !skipped.some((one) => one.equals(id)))
    .map((one) => (oids.subjectAltName.equals(one.id) && isEmptyName(csr.subject) ? markCritical(one) : one.der));
}

/**
 * Returns warnings for the subject attributes and extensions of a CSR that the DER `certificate` omits or changes.
 *
 * @param replaced - OIDs of the extensions that the endpoint is documented to replace. They cause no warning.
 */
export function getWarningsForDroppedCsrFields(
  csr: VerifiedCsr,
  certificate: Uint8Array,
  replaced: readonly Buffer[],
): readonly string[] {
  const issued = parseCertificate(certificate, 'certificate');
  const values = new Map(issued.extensions.map((one) => [decodeOid(one.id), Buffer.from(getExtensionValue(one))]));
  const extensions = csr.extensions
    .filter(({ id }) => !oids.subjectKeyIdentifier.equals(id) && !replaced.some((one) => one.equals(id)))
    .filter((one) => values.get(decodeOid(one.id))?.equals(getExtensionValue(one)) !== true);
  const omitted = [
    ...listMissingSubjectAttributes(csr.subject, issued.subject),
    ...extensions.map(({ id }) => `extension ${decodeOid(id)}`),
    ...(csr.hasUnsupportedNames && replaced.includes(oids.subjectAltName)
      ? ['alternative names of unsupported types']
      : []),
  ];
  return omitted.length === 0
    ? []
    : [`these parts of the CSR were not copied to the certificate: ${omitted.join(', ')}`];
}

/**
 * Returns a warning for each name in the request fields that was ignored because the CSR's names (`selected`) were used
 * instead.
 *
 * @param reason - Explanation for the client. By default, it refers to the role's settings.
 */
export function getWarningsForIgnoredNames(
  requested: RequestedNames,
  selected: Names,
  reason?: string,
): readonly string[] {
  const warnings: string[] = [];
  if ((requested.commonName ?? '') !== '' && requested.commonName !== selected.commonName)
    warnings.push(
      `the common_name provided in the request was ignored: ${reason ?? 'the role takes it from the CSR (use_csr_common_name)'}`,
    );
  const listed = new Set(listAlternativeNames(selected));
  if (listAlternativeNames(requested).some((name) => !listed.has(name)))
    warnings.push(
      `alternative names provided in the request were ignored: ${reason ?? 'the role takes them from the CSR (use_csr_sans)'}`,
    );
  return warnings;
}

type Names = Omit<RequestedNames, 'excludesCommonName'>;

const listAlternativeNames = ({ names, ips, uris, others }: Names): readonly string[] => [
  ...names.map((name) => name.toLowerCase()),
  ...ips.map((ip) => `IP:${formatIpAddress(ip)}`),
  ...uris.map((uri) => `URI:${uri}`),
  ...others.map(({ oid, value }) => `${oid};UTF8:${value}`),
];

/** Returns the otherName SANs that the request asks for but the CSR lacks. */
export function findOtherNamesMissingFromCsr(requested: RequestedNames, csr: VerifiedCsr): RequestedNames['others'] {
  return requested.others.filter(({ oid, value }) => !csr.others.some((one) => one.oid === oid && one.value === value));
}
