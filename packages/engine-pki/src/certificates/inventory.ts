// Searches stored certificates through indexes, so the cost of a page does not depend on the total number of
// certificates.
import type { Call } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { parseDuration } from '@lockstep/contract/duration';
import { type FieldSpec, textField, type FieldValues, booleanField } from '@lockstep/contract/fields';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { parseIpAddress, formatIpAddress } from '@lockstep/x509/general-names';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { serialNumberTextLengthMax } from '@lockstep/x509/limits';
import { normalizeSerial } from '@lockstep/x509/serials';
import { findIssuer } from '../issuers/load-issuer.ts';
import {
  certificateStorageKey,
  certificatePrefix,
  encodeSortableExpiry,
  encodeNameForIndex,
  certificateIndexKey,
  certificatesByIssuerAndRolePrefix,
  certificateIndexPrefix,
  certificatesByNameIndexPrefix,
  parseCertificateIndexKey,
} from '../keys.ts';
import { resourceNameLengthMax, uriLengthMax } from '../limits.ts';
import { type Certificate, certificateCodec } from '../facts.generated.ts';
import { parseTime } from './validity.ts';

export type CertificateSearchParams = FieldValues<typeof certificateSearchFields>;
const text = (max: number, description: string): FieldSpec<string> => textField({ default: '', max, description });
export const certificateSearchFields = {
  name: text(uriLengthMax, 'filter by name; a leading dot matches the domain and its subdomains'),
  search: text(uriLengthMax, 'match a complete serial number, or else any part of a name, ignoring case'),
  issuer: text(resourceNameLengthMax, 'filter by issuer: a name, an ID, or "default"'),
  role: text(resourceNameLengthMax, 'filter by role; - matches certificates issued without a role'),
  expires_before: text(
    64,
    'match certificates that expire before this time (RFC 3339) or duration from now, such as 24h',
  ),
  expires_after: text(64, 'match certificates that expire after this time (RFC 3339) or duration from now'),
  misdated: booleanField({
    default: false,
    description: 'match unexpired, unrevoked certificates that were not yet valid when the cluster time was set back',
  }),
};

/** A parsed search query. Times are in Unix seconds. */
interface SearchQuery {
  /** Name to search for, encoded by `encodeNameForIndex`, without a leading dot. */
  readonly name: string;
  readonly includesSubdomains: boolean;
  /** Name as it appears in certificates, in lower case. */
  readonly fullName: string;
  readonly issuerId: string | undefined;
  readonly role: string | undefined;
  readonly before: number;
  readonly after: number;
}

export interface CertificateSearchCandidate {
  /** Serial number in lower-case hex. */
  readonly serial: string;
  /** The stored certificate, or undefined if this candidate does not match the search query. */
  readonly certificate: Certificate | undefined;
}

/**
 * Yields certificates that may match the search, in the order of the index chosen for the query. Starts after the
 * serial number `after`.
 */
export async function* searchCertificates(
  call: Call,
  values: CertificateSearchParams,
  after: string,
): AsyncGenerator<CertificateSearchCandidate> {
  const { state } = call;
  const query = parseQuery(call, values);
  if (values.misdated && call.cluster.time().rewinds.length === 0) return;
  const needle = values.search.trim().toLowerCase();
  const bySerial = findBySerial(state, needle);
  const isWanted = (serial: string, certificate: Certificate): boolean =>
    matchesQuery(certificate, query) && (!values.misdated || wasMisdated(call, serial, certificate));
  if (bySerial !== undefined) {
    if (after === '' && isWanted(bySerial.serial, bySerial)) yield { serial: bySerial.serial, certificate: bySerial };
    return;
  }
  const last = after === '' ? undefined : findCertificate(state, after);
  if (after !== '' && last === undefined && !isUnfiltered(query))
    throw fieldError('after', 'must be the serial of a certificate that is still stored');
  const serials = isUnfiltered(query)
    ? scanBySerial(state, after)
    : scanIndex(state, query, last && { serial: after, ...last });
  for await (const serial of serials) {
    const certificate = findCertificate(state, serial);
    const isMatch =
      certificate !== undefined &&
      (needle === '' || certificate.names.some((name) => name.toLowerCase().includes(needle))) &&
      isWanted(serial, certificate);
    yield { serial, certificate: isMatch ? certificate : undefined };
  }
}

/** Accepts the spellings of the API, of OpenSSL and of browsers, which may omit a leading zero. */
function findBySerial(state: ReadableState, text: string): Cursor | undefined {
  const digits = normalizeSerial(text.replaceAll(' ', '').replace(/^(?:0x|serial=)/, ''));
  if (digits.length > serialNumberTextLengthMax || !/^[\da-f]+$/.test(digits)) return undefined;
  const serial = digits.length % 2 === 0 ? digits : `0${digits}`;
  const certificate = findCertificate(state, serial);
  return certificate && { serial, ...certificate };
}

/** Reports whether a certificate was stored before a rewind, and begins in the period that the rewind removed. */
function wasMisdated({ state, cluster }: Call, serial: string, { certificate, revokedAtMs }: Certificate): boolean {
  const written = state.version(certificateStorageKey(serial));
  const rewinds = cluster.time().rewinds.filter(({ version }) => written <= version);
  if (rewinds.length === 0 || revokedAtMs !== undefined) return false;
  const { notBeforeMs } = parseCertificate(certificate, 'certificate');
  return rewinds.some(({ fromMs, toMs }) => toMs < notBeforeMs && notBeforeMs <= fromMs);
}

function parseQuery(call: Call, values: CertificateSearchParams): SearchQuery {
  const found = values.issuer === '' ? undefined : findIssuer(call.state, values.issuer);
  if (values.issuer !== '' && found === undefined) throw fieldError('issuer', `${values.issuer} is not known`);
  const includesSubdomains = values.name.startsWith('.');
  const name = includesSubdomains ? values.name.slice(1) : values.name;
  const ip = parseIpAddress(name);
  const fullName = (ip === undefined ? name : formatIpAddress(ip)).toLowerCase();
  return {
    name: fullName === '' ? '' : encodeNameForIndex(fullName),
    includesSubdomains,
    fullName,
    issuerId: found?.id,
    role: values.role === '' ? undefined : values.role,
    before:
      values.expires_before === ''
        ? Number.MAX_SAFE_INTEGER
        : parseTimeBound(call, 'expires_before', values.expires_before),
    after: Math.max(
      values.expires_after === '' ? 0 : parseTimeBound(call, 'expires_after', values.expires_after),
      values.misdated ? Math.floor(call.now / 1000) : 0,
    ),
  };
}

function parseTimeBound(call: Call, field: string, text: string): number {
  const isTime = /^\d{4}-/.test(text);
  return Math.floor((isTime ? parseTime(field, text) : call.now + parseDuration(field, text) * 1000) / 1000);
}

export function findCertificate(state: ReadableState, serial: string): Certificate | undefined {
  const stored = state.get(certificateStorageKey(serial));
  return stored === undefined ? undefined : certificateCodec.decode(stored);
}

const isUnfiltered = ({ name, issuerId, role, before, after }: SearchQuery): boolean =>
  name === '' && issuerId === undefined && role === undefined && after === 0 && before === Number.MAX_SAFE_INTEGER;

type Cursor = Certificate & { readonly serial: string };

function scanIndex(state: ReadableState, query: SearchQuery, last: Cursor | undefined): AsyncGenerator<string> {
  return query.name === '' ? scanByIssuerAndRole(state, query, last) : scanByName(state, query, last);
}

async function* scanBySerial(state: ReadableState, after: string): AsyncGenerator<string> {
  const from = after === '' ? certificatePrefix : `${certificateStorageKey(after)}\0`;
  for await (const key of scanKeys(state, certificatePrefix, from)) yield key.slice(certificatePrefix.length);
}

/** Scans the name index. A certificate with several matching names is yielded only for the first of them. */
async function* scanByName(state: ReadableState, query: SearchQuery, last: Cursor | undefined): AsyncGenerator<string> {
  const prefixes = query.includesSubdomains
    ? [`${certificatesByNameIndexPrefix}${query.name}/`, `${certificatesByNameIndexPrefix}${query.name}.`]
    : [`${certificatesByNameIndexPrefix}${query.name}/`];
  const at =
    last === undefined
      ? undefined
      : `${certificatesByNameIndexPrefix}${findFirstMatchingName(last, query) ?? ''}/${last.serial}`;
  for (const prefix of prefixes.toSorted()) {
    if (at !== undefined && at > prefix && !at.startsWith(prefix)) continue;
    const from = at?.startsWith(prefix) === true ? `${at}\0` : prefix;
    for await (const key of scanKeys(state, prefix, from)) {
      const { serial } = parseCertificateIndexKey(key);
      const record = query.includesSubdomains ? findCertificate(state, serial) : undefined;
      const folded = key.slice(certificatesByNameIndexPrefix.length, key.lastIndexOf('/'));
      if (record === undefined || findFirstMatchingName(record, query) === folded) yield serial;
    }
  }
}

function findFirstMatchingName({ names }: Certificate, { name, includesSubdomains }: SearchQuery): string | undefined {
  const folded = names
    .map(encodeNameForIndex)
    .filter((candidate) => candidate === name || (includesSubdomains && candidate.startsWith(`${name}.`)));
  return folded.toSorted()[0];
}

/** Yields serial numbers from the certificate index that is ordered by issuer, role and expiry time. */
async function* scanByIssuerAndRole(
  state: ReadableState,
  query: SearchQuery,
  last: Cursor | undefined,
): AsyncGenerator<string> {
  const prefix = query.issuerId === undefined ? certificateIndexPrefix : `${certificateIndexPrefix}${query.issuerId}/`;
  let from = last === undefined ? prefix : `${certificateIndexKey(last.issuerId, last.role, last)}\0`;
  for (;;) {
    const [key] = await state.keys({ prefix, from, limit: 1 });
    if (key === undefined) return;
    const [, issuerId = '', role = ''] = key.split('/');
    const group = certificatesByIssuerAndRolePrefix(issuerId, role);
    const begin = `${certificatesByIssuerAndRolePrefix(issuerId, query.role ?? role)}${encodeSortableExpiry(query.after)}`;
    if (query.role !== undefined && role !== query.role) {
      // Skip ahead to the requested role's index entries. If the scan is already past that role, skip to the next
      // issuer.
      from = key < begin ? begin : `${certificateIndexPrefix}${issuerId}0`;
      continue;
    }
    for await (const found of scanKeys(state, group, key < begin ? begin : key)) {
      const { serial, notAfterSeconds } = parseCertificateIndexKey(found);
      if (notAfterSeconds >= query.before) break;
      yield serial;
    }
    from = `${group.slice(0, -1)}0`;
  }
}

function matchesQuery(certificate: Certificate, query: SearchQuery): boolean {
  const { issuerId, role, notAfterSeconds, names } = certificate;
  if (query.issuerId !== undefined && issuerId !== query.issuerId) return false;
  if (query.role !== undefined && role !== query.role) return false;
  if (notAfterSeconds >= query.before || notAfterSeconds < query.after) return false;
  if (query.name === '') return true;
  // Compare the full names, because the index truncates long ones.
  return names.some((name) => {
    const candidate = name.toLowerCase();
    return candidate === query.fullName || (query.includesSubdomains && candidate.endsWith(`.${query.fullName}`));
  });
}
