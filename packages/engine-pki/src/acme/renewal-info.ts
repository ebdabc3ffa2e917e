// ACME Renewal Information (RFC 9773). Spreads renewals over a window, and prompts immediate renewal after a
// revocation.
import type { Call } from '@lockstep/contract/engine';
import { DerReader } from '@lockstep/x509/der-reader';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { formatIsoTime } from '../iso-time.ts';
import { certificateStorageKey } from '../keys.ts';
import { certificateCodec } from '../facts.generated.ts';
import { findIssuerById } from '../issuers/load-issuer.ts';
import type { AcmeResponse } from './acme-request.ts';
import type { AcmeDirectory } from './directory.ts';
import { AcmeProblem } from './problem.ts';

/** Interval at which clients should poll for renewal information (RFC 9773 §4.3). */
const renewalInfoPollIntervalSeconds = 6 * 3600;

export interface RenewalPathParams {
  readonly certificate_id: string;
}

export function readRenewalInfo(
  call: Call,
  _directory: AcmeDirectory,
  { certificate_id: id }: RenewalPathParams,
): AcmeResponse {
  const serial = parseSerialFromId(id);
  const stored = serial === undefined ? undefined : call.state.get(certificateStorageKey(serial));
  const record = stored === undefined ? undefined : certificateCodec.decode(stored);
  const keyId =
    record === undefined ? undefined : findIssuerById(call.state, record.issuerId)?.certificate.subjectKeyId;
  const matchesIssuer = keyId !== undefined && id.startsWith(`${Buffer.from(keyId).toString('base64url')}.`);
  if (record === undefined || !matchesIssuer) throw new AcmeProblem('malformed', 'there is no such certificate');
  const { notBeforeMs, notAfterMs } = parseCertificate(record.certificate, 'certificate');
  const lifetimeMs = notAfterMs - notBeforeMs;
  // Suggest renewal between two thirds and three quarters of the certificate's lifetime.
  const window =
    record.revokedAtMs === undefined
      ? { start: notAfterMs - lifetimeMs / 3, end: notAfterMs - lifetimeMs / 4 }
      : { start: record.revokedAtMs - 1000, end: record.revokedAtMs };
  return {
    headers: { 'Retry-After': String(renewalInfoPollIntervalSeconds) },
    body: { suggestedWindow: { start: formatIsoTime(window.start), end: formatIsoTime(window.end) } },
  };
}

/**
 * Extracts the hex serial number from `<authority key identifier>.<serial>`. Both parts are DER content in base64url.
 */
function parseSerialFromId(id: string): string | undefined {
  const found = /^[A-Za-z0-9_-]+\.([A-Za-z0-9_-]+)$/.exec(id)?.[1];
  if (found === undefined) return undefined;
  const content = Buffer.from(found, 'base64url');
  if (content.length > 32) return undefined;
  const reader = new DerReader(Buffer.concat([Buffer.from([0x02, content.length]), content]), 'certificate id');
  return Buffer.from(reader.positiveInteger()).toString('hex');
}
