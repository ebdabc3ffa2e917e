import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, integerField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { getCommonName, formatDistinguishedName } from '@lockstep/x509/format-name';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { pem } from '@lockstep/x509/pem';
import { formatSerial, parseSerial } from '@lockstep/x509/serials';
import { formatIsoTime } from '../iso-time.ts';
import {
  detailedListBytesMax,
  detailedListLimitDefault,
  searchCandidatesMax,
  detailedListLimitMax,
} from '../limits.ts';
import type { Certificate, PkiFact } from '../facts.generated.ts';
import { searchCertificates, searchFields, type SearchValues } from './inventory.ts';
import { formatTruncationWarning, pageFields, type PageValues } from './list-page.ts';

type DetailedValues = PageValues & SearchValues;
export const detailedListFields: { readonly [K in keyof DetailedValues]: FieldSpec<DetailedValues[K]> } = {
  ...pageFields,
  ...searchFields,
  limit: integerField({
    default: 0,
    max: detailedListLimitMax,
    description: `maximum number of certificates; 0 means ${detailedListLimitDefault}`,
  }),
};

/**
 * Lists stored certificates with their details and PEM, in serial number order unless filtered. A page ends at `limit`
 * results, `certificateDetailsPageBytesMax` bytes or `certificatesScannedPerSearchMax` scanned records, with a warning
 * if more may follow.
 */
export async function listCertificateDetails(call: Call, page: DetailedValues): Promise<Decision<PkiFact>> {
  const after = page.after === '' ? '' : parseSerial('after', page.after);
  const limit = page.limit === 0 ? detailedListLimitDefault : page.limit;
  const found: (readonly [serial: string, details: JsonObject])[] = [];
  let bytes = 0;
  let scanned = 0;
  let last = '';
  let isTruncated = false;
  for await (const { serial, certificate } of searchCertificates(call, page, after)) {
    const size = certificate?.certificate.length ?? 0;
    isTruncated =
      found.length >= limit ||
      scanned >= searchCandidatesMax ||
      (found.length > 0 && bytes + size > detailedListBytesMax);
    if (isTruncated) break;
    bytes += size;
    scanned += 1;
    last = formatSerial(serial);
    if (certificate !== undefined) found.push([last, formatDetails(certificate)]);
  }
  if (found.length === 0 && !isTruncated) throw new LockstepError('not-found', '');
  const data = { keys: found.map(([serial]) => serial), key_info: Object.fromEntries(found) };
  return { reply: isTruncated ? { data, warnings: [formatTruncationWarning(found.length, last)] } : { data } };
}

function formatDetails({ certificate, issuerId, revokedAtMs, names, role }: Certificate): JsonObject {
  const field = 'certificate';
  const parsed = parseCertificate(certificate, field);
  return {
    common_name: getCommonName(parsed.subject, field),
    issuer: formatDistinguishedName(parsed.issuer, field),
    issuer_id: issuerId,
    key_type: parsed.publicKey.type,
    key_bits: parsed.publicKey.bits,
    not_before: formatIsoTime(parsed.notBeforeMs),
    not_after: formatIsoTime(parsed.notAfterMs),
    dns_names: parsed.dnsNames,
    names,
    role: role === '-' ? '' : role,
    revocation_time: revokedAtMs === undefined ? 0 : Math.floor(revokedAtMs / 1000),
    certificate: pem('CERTIFICATE', certificate),
  };
}
