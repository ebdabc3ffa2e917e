import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, integerField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { commonNameOf, nameText } from '@lockstep/x509/name-text';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { pem } from '@lockstep/x509/pem';
import { colonSerial, parseSerial } from '@lockstep/x509/serials';
import { isoTime } from '../iso-time.ts';
import { detailedBytesMax, detailedDefault, detailedLookedMax, detailedMax } from '../limits.ts';
import type { Certificate, PkiFact } from '../facts.generated.ts';
import { search, searchFields, type SearchValues } from './inventory.ts';
import { cutWarning, pageFields, type PageValues } from './list-page.ts';

type DetailedValues = PageValues & SearchValues;
export const detailedFields: { readonly [K in keyof DetailedValues]: FieldSpec<DetailedValues[K]> } = {
  ...pageFields,
  ...searchFields,
  limit: integerField({
    default: 0,
    max: detailedMax,
    description: `maximum number of certificates; 0 means ${detailedDefault}`,
  }),
};

/**
 * Lists stored certificates with OpenBao's details and their PEM, in serial number order unless filtered. A page ends
 * at `limit` results, `detailedListBytesMax` bytes or `searchCandidatesMax` candidates, with a warning if more may
 * follow.
 */
export async function listDetailed(call: Call, page: DetailedValues): Promise<Decision<PkiFact>> {
  const after = page.after === '' ? '' : parseSerial('after', page.after);
  const limit = page.limit === 0 ? detailedDefault : page.limit;
  const found: (readonly [serial: string, details: JsonObject])[] = [];
  let bytes = 0;
  let looked = 0;
  let last = '';
  let isCut = false;
  for await (const { serial, certificate } of search(call, page, after)) {
    const size = certificate?.certificate.length ?? 0;
    isCut =
      found.length >= limit || looked >= detailedLookedMax || (found.length > 0 && bytes + size > detailedBytesMax);
    if (isCut) break;
    bytes += size;
    looked += 1;
    last = colonSerial(serial);
    if (certificate !== undefined) found.push([last, detailsOf(certificate)]);
  }
  if (found.length === 0 && !isCut) throw new LockstepError('not-found', '');
  const data = { keys: found.map(([serial]) => serial), key_info: Object.fromEntries(found) };
  return { reply: isCut ? { data, warnings: [cutWarning(found.length, last)] } : { data } };
}

function detailsOf({ certificate, issuerId, revokedAtMs, names, role }: Certificate): JsonObject {
  const what = 'certificate';
  const parsed = parseCertificate(certificate, what);
  return {
    common_name: commonNameOf(parsed.subject, what),
    issuer: nameText(parsed.issuer, what),
    issuer_id: issuerId,
    key_type: parsed.publicKey.type,
    key_bits: parsed.publicKey.bits,
    not_before: isoTime(parsed.notBeforeMs),
    not_after: isoTime(parsed.notAfterMs),
    dns_names: parsed.dnsNames,
    names,
    role: role === '-' ? '' : role,
    revocation_time: revokedAtMs === undefined ? 0 : Math.floor(revokedAtMs / 1000),
    certificate: pem('CERTIFICATE', certificate),
  };
}
