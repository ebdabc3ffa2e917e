import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { filterYielding } from '@lockstep/contract/work-budget';
import { certificateBytesMax, certificateTextMax, serialTextMax } from '@lockstep/x509/limits';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { derFromPem } from '@lockstep/x509/pem';
import { canonicalSerial, colonSerial, parseSerial } from '@lockstep/x509/serials';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { crlConfigOf } from '../apply.ts';
import { issuerOfId } from '../issuers/load-issuer.ts';
import type { CertificateRevoked } from '../facts.ts';
import { certificateKey, crlConfigKey, issuerPrefix } from '../keys.ts';
import { issuersMax } from '../limits.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { settingsOf } from '../settings/crl-config.ts';

export interface RevokeValues {
  readonly serial_number: string | undefined;
  readonly certificate: string | undefined;
}
export const revokeFields: { readonly [K in keyof RevokeValues]: FieldSpec<RevokeValues[K]> } = {
  serial_number: withCanonicalForm(
    textField({
      max: serialTextMax,
      description: 'the serial of the certificate, with colons or hyphens',
    }),
    canonicalSerial,
  ),
  certificate: textField({
    max: certificateTextMax,
    description: 'PEM-encoded certificate, which does not have to be stored',
  }),
};

/**
 * Revokes a certificate permanently. A repeated request returns the original revocation time. Once acknowledged, the
 * revocation is visible on every node.
 */
export async function revokeCertificate(call: Call, values: RevokeValues): Promise<Decision<PkiFact>> {
  return revocation(call, await revokedBy(call, values));
}

export function revocation(call: Call, revoked: CertificateRevoked): Decision<PkiFact> {
  const { state } = call;
  const authority = issuerOfId(state, revoked.issuerId);
  if (authority?.certificate.serial === revoked.serial)
    throw new LockstepError('invalid-input', `adding issuer (id: ${revoked.issuerId}) to its own CRL is not allowed`);
  const { allowsExpiredRevocation: takesExpired } = settingsOf(crlConfigOf(state.get(crlConfigKey)));
  if (revoked.notAfterSeconds * 1000 < call.now && !takesExpired)
    return {
      reply: {
        warnings: [`certificate with serial ${colonSerial(revoked.serial)} already expired; refusing to add to CRL`],
      },
    };
  return { facts: [revoked], reply: ([data]) => (data === undefined ? {} : { data }) };
}

/**
 * Builds the revocation fact for a stored certificate, even if it is already revoked. Returns undefined if it is not
 * stored.
 */
export function revocationFact(state: ReadableState, serial: string): CertificateRevoked | undefined {
  const stored = state.get(certificateKey(serial));
  if (stored === undefined) return undefined;
  const { issuerId, notAfterSeconds } = certificateCodec.decode(stored);
  return { type: 'certificateRevoked', serial, issuerId, notAfterSeconds, certificate: undefined };
}

export async function revokedBy(call: Call, values: RevokeValues): Promise<CertificateRevoked> {
  const { serial_number, certificate } = values;
  const given = (text: string | undefined): text is string => text !== undefined && text !== '';
  if (given(serial_number) && given(certificate))
    throw new LockstepError('invalid-input', 'Must provide either the certificate or the serial to revoke; not both.');
  if (given(certificate)) return await presented(call, certificate);
  if (!given(serial_number))
    throw new LockstepError('invalid-input', 'The serial number or certificate to revoke must be provided.');
  const serial = parseSerial('serial_number', serial_number);
  const known = revocationFact(call.state, serial);
  if (known === undefined)
    throw new LockstepError('invalid-input', `certificate with serial ${serial_number} not found.`);
  return known;
}

/**
 * Builds the revocation fact for a PEM certificate, which must be stored in this mount or signed by one of its issuers.
 */
async function presented(call: Call, text: string): Promise<CertificateRevoked> {
  const der = derFromPem(text, { field: 'certificate', labels: ['CERTIFICATE'], bytesMax: certificateBytesMax });
  const shown = parseCertificate(der, 'certificate');
  const stored = call.state.get(certificateKey(shown.serial));
  const known = revocationFact(call.state, shown.serial);
  if (stored !== undefined && known !== undefined) {
    if (Buffer.compare(certificateCodec.decode(stored).certificate, der) === 0) return known;
    throw new LockstepError(
      'invalid-input',
      `certificate: a different certificate with serial ${colonSerial(shown.serial)} is stored`,
    );
  }
  const issuerId = await issuerThatSigned(call.state, shown);
  if (issuerId === undefined)
    throw new LockstepError('invalid-input', 'certificate: no issuer of this mount has signed it');
  return {
    type: 'certificateRevoked',
    serial: shown.serial,
    issuerId,
    notAfterSeconds: shown.notAfterMs / 1000,
    certificate: der,
  };
}

async function issuerThatSigned(state: ReadableState, shown: ParsedCertificate): Promise<string | undefined> {
  const keys = await state.keys({ prefix: issuerPrefix, limit: issuersMax });
  const ids = keys.map((key) => key.slice(issuerPrefix.length));
  const signers = await filterYielding(ids, (id) => {
    const issuer = issuerOfId(state, id);
    return issuer !== undefined && isIssuedBy(shown, issuer.certificate);
  });
  return signers[0];
}
