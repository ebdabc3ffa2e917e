// OCSP responder (RFC 6960) for all issuers of a mount. Any node can respond, because all have the same state and keys.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { ocspRequestBytesMax } from '@lockstep/x509/limits';
import {
  type CertificateId,
  isIssuerOf,
  type OcspAnswer,
  ocspRefusal,
  type OcspRequest,
  readOcspRequest,
  writeOcspResponse,
} from '@lockstep/x509/ocsp';
import { crlConfigOf } from '../apply.ts';
import { findIssuer, issuerOfId, type ParsedIssuer, signingKeyOf } from '../issuers/load-issuer.ts';
import { certificateKey, crlConfigKey, issuerPrefix } from '../keys.ts';
import { issuersMax } from '../limits.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { settingsOf } from '../settings/crl-config.ts';
import { revocationAlgorithm } from './revocation-algorithm.ts';

export interface OcspInPath {
  readonly req: string;
}
export const ocspInPath: { readonly [K in keyof OcspInPath]: FieldSpec<OcspInPath[K]> } = {
  req: textField({ required: true, max: ocspRequestBytesMax * 2, description: 'base64-encoded OCSP request' }),
};

export async function answerOcspInPath(call: Call, { req }: OcspInPath): Promise<Decision<PkiFact>> {
  // Clients send standard, percent-encoded or URL-safe base64.
  const base64 = req.replaceAll('-', '+').replaceAll('_', '/').replaceAll(' ', '+');
  for (const text of spellings(base64)) {
    const answer = await answerOcsp(call, Buffer.from(text, 'base64'));
    if (typeof answer.reply === 'function' || answer.reply.http === undefined) return answer;
  }
  return await answerOcsp(call, /^[A-Za-z0-9+/]+={0,2}$/.test(base64) ? Buffer.from(base64, 'base64') : undefined);
}

/**
 * Returns the possible originals of base64 that is one character short. Path normalization drops a doubled or trailing
 * slash in about one request in 40.
 */
function spellings(base64: string): readonly string[] {
  if (base64.length % 4 !== 3) return [];
  const places = [...base64.matchAll(/\//g)].map(({ index }) => index).slice(0, slashesMax);
  return [...places, base64.length].map((at) => `${base64.slice(0, at)}/${base64.slice(at)}`);
}
/** Maximum slash positions to try. A typical request has two or three slashes. */
const slashesMax = 16;

export async function answerOcspInBody(call: Call): Promise<Decision<PkiFact>> {
  return await answerOcsp(call, call.body);
}

async function answerOcsp(call: Call, der: Uint8Array | undefined): Promise<Decision<PkiFact>> {
  const config = crlConfigOf(call.state.get(crlConfigKey));
  const settings = settingsOf(config);
  if (settings.isOcspDisabled) return refused(401, 'unauthorized');
  const request = der === undefined || der.length > ocspRequestBytesMax ? undefined : parsed(der);
  const [first] = request?.questions ?? [];
  if (request === undefined || first === undefined) return refused(400, 'malformed');
  const responder = await responderFor(call.state, first);
  if (responder === undefined) return refused(401, 'unauthorized');
  const key = signingKeyOf(call.state, responder);
  const nowMs = Math.floor(call.now / 1000) * 1000;
  const body = writeOcspResponse(
    {
      responder: responder.certificate,
      answers: request.questions.map((asked) => ({ asked, status: statusOf(call.state, responder, asked) })),
      nowMs,
      untilMs: settings.ocspExpirySeconds === 0 ? undefined : nowMs + settings.ocspExpirySeconds * 1000,
      nonce: request.nonce,
    },
    key,
    revocationAlgorithm(responder, key),
  );
  return { reply: { raw: { contentType, body } } };
}

const contentType = 'application/ocsp-response';

function refused(status: number, reason: Parameters<typeof ocspRefusal>[0]): Decision<PkiFact> {
  return { reply: { raw: { contentType, body: ocspRefusal(reason) }, http: { status, headers: {} } } };
}

function parsed(der: Uint8Array): OcspRequest | undefined {
  try {
    return readOcspRequest(der);
  } catch (cause) {
    // The caller reports this as an OCSP `malformedRequest` response instead of an API error.
    if (cause instanceof LockstepError) return undefined;
    throw cause;
  }
}

/**
 * Finds the issuer named in the request, if it may sign OCSP responses. Tries the default issuer first, as the common
 * case.
 */
async function responderFor(state: ReadableState, asked: CertificateId): Promise<ParsedIssuer | undefined> {
  const usual = findIssuer(state, 'default')?.issuer;
  if (usual !== undefined && canAnswer(usual, asked)) return usual;
  const keys = await state.keys({ prefix: issuerPrefix, limit: issuersMax });
  for (const key of keys) {
    const issuer = issuerOfId(state, key.slice(issuerPrefix.length));
    if (issuer !== undefined && canAnswer(issuer, asked)) return issuer;
  }
  return undefined;
}

const canAnswer = (issuer: ParsedIssuer, asked: CertificateId): boolean =>
  issuer.record.keyId !== '' && !issuer.record.mayNotSignOcsp && isIssuerOf(issuer.certificate, asked);

/**
 * Returns a certificate's OCSP status. As in Vault, an unknown serial number is `good`, because its role may set
 * `no_store`. Issuers with the same name and key, such as a reissued root, respond for each other.
 */
function statusOf(state: ReadableState, responder: ParsedIssuer, asked: CertificateId): OcspAnswer['status'] {
  if (!isIssuerOf(responder.certificate, asked)) return 'unknown';
  const bytes = state.get(certificateKey(asked.serial));
  if (bytes === undefined) return 'good';
  const { issuerId, revokedAtMs } = certificateCodec.decode(bytes);
  const issuer = issuerOfId(state, issuerId);
  const isAsked = issuer === undefined || isIssuerOf(issuer.certificate, asked);
  return revokedAtMs !== undefined && isAsked ? { revokedAtMs } : 'good';
}
