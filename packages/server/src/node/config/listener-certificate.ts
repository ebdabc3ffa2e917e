import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** The OIDs of `serverAuth` and `anyExtendedKeyUsage` (RFC 5280, section 4.2.1.12). */
const serverUsages: ReadonlySet<string> = new Set(['1.3.6.1.5.5.7.3.1', '2.5.29.37.0']);

/**
 * Returns the reason why clients would not accept the first certificate of a PEM chain from a server, if any. The
 * validity period is checked separately.
 */
export function findCertificateProblem(certPem: string): string | undefined {
  const certificate = new X509Certificate(certPem);
  if ((certificate.subjectAltName ?? '') === '')
    return 'names no host: clients take names from subject alternative names only (RFC 9525 6.1)';
  // Node's `keyUsage` holds the extended key usages. Without that extension, any usage is allowed.
  if (certificate.keyUsage?.some((usage) => serverUsages.has(usage)) === false)
    return 'is not a server certificate: its extended key usage lacks serverAuth';
  return undefined;
}

/** Returns a reason if the first certificate of a PEM chain is expired or not yet valid. */
export function findValidityProblem(certPem: string, nowMs: number): string | undefined {
  const { validFromDate, validToDate } = new X509Certificate(certPem);
  if (nowMs > validToDate.getTime()) return `it expired at ${validToDate.toISOString()}`;
  return nowMs < validFromDate.getTime() ? `it is not valid before ${validFromDate.toISOString()}` : undefined;
}

/** Returns the validity period of the first certificate of a PEM chain, in milliseconds since the Unix epoch. */
export function getValidityPeriod(certPem: string): { readonly notBeforeMs: number; readonly expiresMs: number } {
  const { validFromDate, validToDate } = new X509Certificate(certPem);
  return { notBeforeMs: validFromDate.getTime(), expiresMs: validToDate.getTime() };
}

/** Returns the host names and IP addresses that the first certificate of a PEM chain does not cover. */
export function listHostsNotInCertificate(certificatePem: string, names: readonly string[]): readonly string[] {
  const certificate = new X509Certificate(certificatePem);
  return names.filter(
    (name) =>
      (isIP(name) === 0 ? certificate.checkHost(name, { subject: 'never' }) : certificate.checkIP(name)) === undefined,
  );
}
