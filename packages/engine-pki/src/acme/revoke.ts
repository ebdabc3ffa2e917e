import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { decodeStoredId } from '../apply.ts';
import { certificateStorageKey } from '../keys.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { decideRevocation, buildRevocationFact } from '../revocation/revoke-certificate.ts';
import { requireAccount, type AcmeResponse, type AcmeRequest, createSignedRequestHandler } from './acme-request.ts';
import type { DirectoryPathParams } from './directory-path.ts';
import { type AcmeKey, decodeBase64Url, type JwsRequestBody, parseStoredJwk } from './jws.ts';
import { certificateOwnerStorageKey } from './keys.ts';
import { AcmeProblem } from './problem.ts';

type Values = JwsRequestBody & DirectoryPathParams;

/**
 * Revokes a certificate (RFC 8555 §7.6). The request must be signed by the ordering account or with the certificate's
 * key.
 */
export const revokeAcmeCertificate: (call: Call, values: Values) => Promise<Decision<PkiFact>> =
  createSignedRequestHandler('revoke-cert', resolveSigningKey, revoke);

function resolveSigningKey(request: AcmeRequest): AcmeKey {
  return request.header.jwk ?? parseStoredJwk(requireAccount(request).account.jwk);
}

function revoke(request: AcmeRequest): AcmeResponse {
  const { call, header, payload = {} } = request;
  const reason = payload['reason'] ?? 0;
  // Reason codes of RFC 5280 §5.3.1. Code 7 is unassigned, and 8 is valid only in delta CRLs.
  if (typeof reason !== 'number' || ![0, 1, 2, 3, 4, 5, 6, 9, 10].includes(reason))
    throw new AcmeProblem('badRevocationReason', 'the reason must be an RFC 5280 reason code');
  const { serial, spki } = requireStoredCertificate(call, decodeBase64Url('certificate', payload['certificate']));
  const owner = call.state.get(certificateOwnerStorageKey(serial));
  const isAllowed =
    header.jwk === undefined
      ? owner !== undefined && decodeStoredId(owner) === requireAccount(request).id
      : Buffer.compare(header.jwk.key.export({ type: 'spki', format: 'der' }), spki) === 0;
  if (!isAllowed) throw new AcmeProblem('unauthorized', 'the certificate does not belong to this account or key');
  const stored = call.state.get(certificateStorageKey(serial));
  if (stored !== undefined && certificateCodec.decode(stored).revokedAtMs !== undefined)
    throw new AcmeProblem('alreadyRevoked', 'the certificate is already revoked');
  const fact = buildRevocationFact(call.state, serial);
  const { facts = [] } = fact === undefined ? {} : decideRevocation(call, fact);
  // RFC 8555 §7.6 shows an empty body, and acme.sh takes any other for an error.
  return { facts, raw: { contentType: 'text/plain', body: Buffer.alloc(0) } };
}

/** Parses a certificate, and throws unless the mount stores an identical copy. */
function requireStoredCertificate(call: Call, der: Buffer): { readonly serial: string; readonly spki: Uint8Array } {
  const unknown = (): never => {
    throw new AcmeProblem('malformed', 'the certificate is unknown to this directory');
  };
  try {
    const { serial, publicKey } = parseCertificate(der, 'certificate');
    const stored = call.state.get(certificateStorageKey(serial));
    const isStored = stored !== undefined && Buffer.compare(certificateCodec.decode(stored).certificate, der) === 0;
    return isStored ? { serial, spki: publicKey.spki } : unknown();
  } catch (cause) {
    if (cause instanceof LockstepError) return unknown();
    throw cause;
  }
}
