// Imports the certificates that a source Vault has issued or revoked.
import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, objectListField, textField } from '@lockstep/contract/fields';
import { createImportRoute, type ImportDecision } from '@lockstep/contract/import-route';
import { mapYielding } from '@lockstep/contract/work-budget';
import { getCommonName } from '@lockstep/x509/format-name';
import { certificateBytesMax, certificatePemLengthMax } from '@lockstep/x509/limits';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { decodePem } from '@lockstep/contract/pem';
import { formatSerial } from '@lockstep/x509/serials';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { findParentIssuers, type IssuerEntry, loadIssuersAndKeys } from '../issuers/issuer-chains.ts';
import { findIssuer } from '../issuers/load-issuer.ts';
import { certificateStorageKey } from '../keys.ts';
import { getRevocationCount, readRevocationPage } from '../revocation/revoked-entries.ts';

/** Maximum certificates per import request, which keeps the log entry below the request size limit. */
const certificatesPerImportMax = 100;

const itemFields = {
  certificate: textField({
    display: 'multiline',
    description: 'Certificate in PEM',
    required: true,
    max: certificatePemLengthMax,
  }),
  revocation_time: integerField({ description: 'Unix time of the revocation; 0 if not revoked', default: 0 }),
};
type Item = FieldValues<typeof itemFields>;

/** The issuer ID of a certificate whose issuer was deleted in the source Vault. */
const unknownIssuerId = '00000000-0000-0000-0000-000000000000';

export const importCertificatesRoute: Route<PkiFact> = createImportRoute({
  path: 'certs',
  restrictedBy: ['revoke'],
  summary: 'Import issued and revoked certificates from another Vault',
  fields: {
    certificates: objectListField({
      description: 'Objects with certificate and revocation_time, in order of revocation',
      max: certificatesPerImportMax,
      item: itemFields,
    }),
  },
  handle: (call, { certificates }) => importCertificates(call, certificates),
});

async function importCertificates(call: Call, items: readonly Item[]): Promise<ImportDecision<PkiFact>> {
  const { issuers } = await loadIssuersAndKeys(call.state);
  const facts: PkiFact[] = [];
  const serials = new Set<string>();
  const lastRevokedMsByIssuer = new Map<string, number>();
  for (const { certificate, revocation_time } of await mapYielding(items, parseItem)) {
    const { serial, der } = certificate;
    if (serials.has(serial)) throw fieldError('certificates', `has the serial ${formatSerial(serial)} twice`);
    serials.add(serial);
    const stored = call.state.get(certificateStorageKey(serial));
    const before = stored === undefined ? undefined : certificateCodec.decode(stored);
    if (before !== undefined && Buffer.compare(before.certificate, der) !== 0)
      throw fieldError('certificates', `has the serial ${formatSerial(serial)}, which another certificate has here`);
    const issuerId = before?.issuerId ?? (await findSignerId(call, certificate, issuers));
    const common = { serial, issuerId, notAfterSeconds: certificate.notAfterMs / 1000 };
    if (before === undefined)
      facts.push({
        type: 'certificateIssued',
        ...common,
        certificate: der,
        role: '-',
        names: listNames(certificate),
        links: [],
      });
    // A revoked root is not listed in its own CRL.
    const isOwnIssuer = issuers.some(({ id, issuer }) => id === issuerId && issuer.certificate.serial === serial);
    if (revocation_time === 0 || before?.revokedAtMs !== undefined || isOwnIssuer) continue;
    // CRLs are built from revocations in order of time, so a late arrival gets the time of its predecessor.
    const earliestMs = lastRevokedMsByIssuer.get(issuerId) ?? (await readLastRevocationMs(call, issuerId));
    const revokedAtMs = Math.max(earliestMs, Math.min(revocation_time * 1000, call.now));
    lastRevokedMsByIssuer.set(issuerId, revokedAtMs);
    facts.push({ type: 'revocationImported', ...common, revokedAtMs });
  }
  // With `auto_rebuild`, the revocations would otherwise be missing from the CRL until its next rebuild.
  if (lastRevokedMsByIssuer.size > 0) facts.push({ type: 'crlRotated' });
  return { facts };
}

function parseItem({ certificate, revocation_time }: Item): {
  readonly certificate: ParsedCertificate;
  readonly revocation_time: number;
} {
  const der = decodePem(certificate, { field: 'certificate', labels: ['CERTIFICATE'], bytesMax: certificateBytesMax });
  return { certificate: parseCertificate(der, 'certificate'), revocation_time };
}

function listNames({ subject, names }: ParsedCertificate): readonly string[] {
  return [...new Set([getCommonName(subject, 'certificate'), ...names])].filter((name) => name !== '');
}

/**
 * Finds a certificate's issuer by name, which also works for signature algorithms that are no longer supported. If
 * several issuers have that name, the signature decides, and then the default issuer is preferred.
 */
async function findSignerId(
  call: Call,
  certificate: ParsedCertificate,
  issuers: readonly IssuerEntry[],
): Promise<string> {
  const named = issuers.filter(({ issuer }) => Buffer.compare(issuer.certificate.subject, certificate.issuer) === 0);
  const signers = named.length > 1 ? await findParentIssuers({ id: '', issuer: { certificate } }, named) : [];
  const defaultId = findIssuer(call.state, 'default')?.id;
  return (signers.find(({ id }) => id === defaultId) ?? signers[0] ?? named[0])?.id ?? unknownIssuerId;
}

/** Returns the time of an issuer's last revocation, or the current time if `tidy` has deleted its record. */
async function readLastRevocationMs(call: Call, issuerId: string): Promise<number> {
  const count = getRevocationCount(call.state, issuerId);
  if (count === 0) return 0;
  const [last] = await readRevocationPage(call, issuerId, count);
  return last === undefined ? call.now : last.revokedAtSeconds * 1000;
}
