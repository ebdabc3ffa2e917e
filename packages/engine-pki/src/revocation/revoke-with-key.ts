import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import { secretField } from '@lockstep/contract/secret-fields';
import { certificatePemLengthMax } from '@lockstep/x509/limits';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { extractPublicKey } from '@lockstep/x509/stored-key';
import { parseUntrustedPrivateKey } from '@lockstep/x509/untrusted-key';
import { certificateStorageKey } from '../keys.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { decideRevocation, resolveRevocationRequest, revokeFields } from './revoke-certificate.ts';

export type RevokeWithKeyParams = FieldValues<typeof revokeWithKeyFields>;
const revokeWithKeyFields = {
  ...revokeFields,
  private_key: secretField(
    textField({
      display: 'multiline',
      required: true,
      max: certificatePemLengthMax,
      description: "the certificate's PEM-encoded private key, as proof of possession",
    }),
  ),
};

const route = createRouteFactory<PkiFact>();

export const revokeWithKeyRoute: Route<PkiFact> = route.reviewed({
  operation: 'write',
  path: 'revoke-with-key',
  summary: 'Revoke a certificate by presenting its private key',
  fields: revokeWithKeyFields,
  allowedWhenDiskFull: true,
  isPriority: true,
  lockExemption: 'revocation',
  handle: revokeWithKey,
});

/**
 * Revokes a certificate if the caller presents its private key. Operators can therefore grant this endpoint to more
 * clients than `revoke`.
 */
async function revokeWithKey(call: Call, values: RevokeWithKeyParams): Promise<Decision<PkiFact>> {
  const revoked = await resolveRevocationRequest(call, values);
  const stored = call.state.get(certificateStorageKey(revoked.serial));
  const der = revoked.certificate ?? (stored === undefined ? undefined : certificateCodec.decode(stored).certificate);
  if (der === undefined || !isMatchingKey(values.private_key, der))
    throw new LockstepError('invalid-input', 'provided private key does not match the certificate to revoke');
  return decideRevocation(call, revoked);
}

function isMatchingKey(pem: string, certificate: Uint8Array): boolean {
  const { spki } = parseCertificate(certificate, 'certificate').publicKey;
  try {
    const publicKey = extractPublicKey(parseUntrustedPrivateKey(pem, 'private_key'));
    return publicKey.export({ type: 'spki', format: 'der' }).equals(spki);
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw new LockstepError('invalid-input', `unable to parse provided private key: ${cause.message}`, { cause });
  }
}
