// ACME Renewal Information (RFC 9773). Spreads renewals over a window, and prompts immediate renewal after a
// revocation.
import type { Call } from '@lockstep/contract/engine';
import { DerReader } from '@lockstep/x509/der-reader';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { isoTime } from '../iso-time.ts';
import { certificateKey } from '../keys.ts';
import { certificateCodec } from '../facts.generated.ts';
import { issuerOfId } from '../issuers/load-issuer.ts';
import type { AcmeAnswer } from './acme-request.ts';
import type { Directory } from './directory.ts';
import { renewalAskedSeconds } from './limits.ts';
import { AcmeProblem } from './problem.ts';

export interface RenewalInPath {
  readonly certificate_id: string;
}

export function readRenewalInfo(call: Call, _directory: Directory, { certificate_id: id }: RenewalInPath): AcmeAnswer {
  const serial = serialOf(id);
  const stored = serial === undefined ? undefined : call.state.get(certificateKey(serial));
  const known = stored === undefined ? undefined : certificateCodec.decode(stored);
  const keyId = known === undefined ? undefined : issuerOfId(call.state, known.issuerId)?.certificate.subjectKeyId;
  const isNamed = keyId !== undefined && id.startsWith(`${Buffer.from(keyId).toString('base64url')}.`);
  if (known === undefined || !isNamed) throw new AcmeProblem('malformed', 'there is no such certificate');
  const { notBeforeMs, notAfterMs } = parseCertificate(known.certificate, 'certificate');
  const lifeMs = notAfterMs - notBeforeMs;
  // Suggest renewal between two thirds and three quarters of the certificate's lifetime.
  const window =
    known.revokedAtMs === undefined
      ? { start: notAfterMs - lifeMs / 3, end: notAfterMs - lifeMs / 4 }
      : { start: known.revokedAtMs - 1000, end: known.revokedAtMs };
  return {
    headers: { 'Retry-After': String(renewalAskedSeconds) },
    body: { suggestedWindow: { start: isoTime(window.start), end: isoTime(window.end) } },
  };
}

/**
 * Extracts the hex serial number from `<authority key identifier>.<serial>`. Both parts are DER content in base64url.
 */
function serialOf(id: string): string | undefined {
  const found = /^[A-Za-z0-9_-]+\.([A-Za-z0-9_-]+)$/.exec(id)?.[1];
  if (found === undefined) return undefined;
  const content = Buffer.from(found, 'base64url');
  if (content.length > 32) return undefined;
  const reader = new DerReader(Buffer.concat([Buffer.from([0x02, content.length]), content]), 'certificate id');
  return Buffer.from(reader.positiveInteger()).toString('hex');
}
