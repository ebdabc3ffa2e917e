// OCSP responder (RFC 6960) for all issuers of a mount. Any node can respond, because all have the same state and keys.
import { hash } from 'node:crypto';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { clampToRewinds } from '@lockstep/x509/ca-time';
import { DerReader } from '@lockstep/x509/der-reader';
import { ocspRequestBytesMax } from '@lockstep/x509/limits';
import {
  type CertificateId,
  isIssuerOf,
  type OcspSingleResponse,
  buildOcspResponseData,
  writeOcspErrorResponse,
  type OcspRequest,
  type OcspResponseContent,
  readOcspRequest,
  writeOcspResponse,
} from '@lockstep/x509/ocsp';
import { signDerOffloaded } from '@lockstep/x509/sign-offloaded';
import { decodeCrlConfig } from '../apply.ts';
import { OcspCache } from '../external-keys/ocsp-cache.ts';
import {
  findIssuer,
  findIssuerById,
  type ParsedIssuer,
  getIssuerSigningKey,
  hasExternalKey,
} from '../issuers/load-issuer.ts';
import { certificateStorageKey, crlConfigKey, issuerPrefix } from '../keys.ts';
import { crlTimeGranularitySeconds, issuersPerMountMax } from '../limits.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { getOcspSignatureAlgorithm } from './revocation-algorithm.ts';

export type OcspPathParams = FieldValues<typeof ocspPathFields>;
const ocspPathFields = {
  req: textField({ required: true, max: ocspRequestBytesMax * 2, description: 'base64-encoded OCSP request' }),
};

const route = createRouteFactory<PkiFact>();

export const ocspRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'ocsp/:req*',
    summary: 'Query certificate status with an OCSP request in the path (RFC 6960)',
    fields: ocspPathFields,
    isPublic: true,
    handle: handleOcspGet,
  }),
  route.harmless({
    operation: 'write',
    path: 'ocsp',
    summary: 'Query certificate status with an OCSP request in the body',
    fields: {},
    isPublic: true,
    takesBody: true,
    handle: handleOcspPost,
  }),
];

async function handleOcspGet(call: Call, { req }: OcspPathParams): Promise<Decision<PkiFact>> {
  // Clients send standard, percent-encoded or URL-safe base64.
  const base64 = restoreSlashes(req, call.from?.sentPath)
    .replaceAll('-', '+')
    .replaceAll('_', '/')
    .replaceAll(' ', '+');
  for (const text of listSlashRepairs(base64)) {
    const decision = await respondToOcsp(call, Buffer.from(text, 'base64'));
    if (typeof decision.reply === 'function' || [undefined, 503].includes(decision.reply.http?.status)) return decision;
  }
  return await respondToOcsp(call, /^[A-Za-z0-9+/]+={0,2}$/.test(base64) ? Buffer.from(base64, 'base64') : undefined);
}

/** Returns the end of `sentPath` that routing normalized to `req`, unless its length shows that it is not base64. */
function restoreSlashes(req: string, sentPath = ''): string {
  const segments = sentPath.match(/[^/]+\/*/g) ?? [];
  const sent = segments.slice(-req.split('/').length).join('');
  return sent !== '' && sent.length % 4 !== 1 ? sent : req;
}

/**
 * Returns the candidate repairs of a base64 string that may have lost one slash. OCSP GET requests carry base64 in the
 * URL path, and a proxy may remove doubled and trailing slashes.
 */
function listSlashRepairs(base64: string): readonly string[] {
  if (base64.length % 4 !== 3) return [];
  const positions = [...base64.matchAll(/\//g)].map(({ index }) => index).slice(0, slashesMax);
  return [...positions, base64.length].map((at) => `${base64.slice(0, at)}/${base64.slice(at)}`);
}
/**
 * Maximum number of positions at which to try reinserting a slash that was lost from a base64 OCSP request. A typical
 * request has two or three slashes.
 */
const slashesMax = 16;

export async function handleOcspPost(call: Call): Promise<Decision<PkiFact>> {
  return await respondToOcsp(call, call.body);
}

async function respondToOcsp(call: Call, der: Uint8Array | undefined): Promise<Decision<PkiFact>> {
  const config = decodeCrlConfig(call.state.get(crlConfigKey));
  const settings = getCrlSettings(config);
  if (settings.isOcspDisabled) return buildErrorResponse(401, 'unauthorized');
  const request = der === undefined || der.length > ocspRequestBytesMax ? undefined : tryParseRequest(der);
  const [first] = request?.certIds ?? [];
  if (request === undefined || first === undefined) return buildErrorResponse(400, 'malformed');
  const responder = await findResponder(call.state, first);
  if (responder === undefined) return buildErrorResponse(401, 'unauthorized');
  const nowMs = Math.floor(call.now / 1000) * 1000;
  const content = {
    responder: responder.certificate,
    responses: request.certIds.map((certId) => ({
      certId,
      status: getCertificateStatus(call, responder, certId),
    })),
    nowMs,
    untilMs: settings.ocspExpirySeconds === 0 ? undefined : nowMs + settings.ocspExpirySeconds * 1000,
    nonce: request.nonce,
  };
  const signed = await (hasExternalKey(call.state, responder) ? signThroughCache : sign)(call, responder, content);
  if (signed === undefined) return buildErrorResponse(503, 'try-later');
  return { reply: { raw: { contentType, body: writeOcspResponse(signed) } } };
}

function sign(call: Call, responder: ParsedIssuer, content: OcspResponseContent): Promise<Buffer> {
  const key = getIssuerSigningKey(call, responder);
  return signDerOffloaded(call, buildOcspResponseData(content), key, getOcspSignatureAlgorithm(responder));
}

/** Reuses a response while the statuses are unchanged. Such a response has no nonce (RFC 5019 §2.2.1). */
function signThroughCache(
  call: Call,
  responder: ParsedIssuer,
  content: OcspResponseContent,
): Promise<Buffer | undefined> {
  const { responses, nowMs, untilMs = nowMs + crlTimeGranularitySeconds * 1000 } = content;
  const [only] = responses.length === 1 ? responses : [];
  const isStored = only !== undefined && call.state.get(certificateStorageKey(only.certId.serial)) !== undefined;
  const statuses = responses.map(({ certId, status }) => [Buffer.from(certId.der).toString('base64'), status]);
  return call
    .keep('ocsp-responses', () => new OcspCache())
    .respond({
      content: hash('sha256', JSON.stringify([statuses, untilMs - nowMs]), 'base64'),
      kind: isStored && hasPlainEncoding(only.certId) ? 'stored' : 'other',
      nowMs,
      lifetimeMs: untilMs - nowMs,
      sign: () => sign(call, responder, { ...content, nonce: undefined }),
    });
}

/**
 * Reports whether the hash algorithm has no parameters but NULL.
 * Others would give endless requests for one certificate.
 */
function hasPlainEncoding({ der }: CertificateId): boolean {
  const algorithm = new DerReader(der, 'OCSP request').enter(0x30).enter(0x30);
  algorithm.next(0x06);
  const isEmpty = algorithm.peek !== 0x05 || algorithm.next(0x05).content.length === 0;
  return isEmpty && algorithm.isAtEnd;
}

const contentType = 'application/ocsp-response';

function buildErrorResponse(status: number, reason: Parameters<typeof writeOcspErrorResponse>[0]): Decision<PkiFact> {
  return { reply: { raw: { contentType, body: writeOcspErrorResponse(reason) }, http: { status, headers: {} } } };
}

function tryParseRequest(der: Uint8Array): OcspRequest | undefined {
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
async function findResponder(state: ReadableState, certId: CertificateId): Promise<ParsedIssuer | undefined> {
  const defaultIssuer = findIssuer(state, 'default')?.issuer;
  if (defaultIssuer !== undefined && canRespond(defaultIssuer, certId)) return defaultIssuer;
  const keys = await state.keys({ prefix: issuerPrefix, limit: issuersPerMountMax });
  for (const key of keys) {
    const issuer = findIssuerById(state, key.slice(issuerPrefix.length));
    if (issuer !== undefined && canRespond(issuer, certId)) return issuer;
  }
  return undefined;
}

const canRespond = (issuer: ParsedIssuer, certId: CertificateId): boolean =>
  issuer.record.keyId !== '' && !issuer.record.mayNotSignOcsp && isIssuerOf(issuer.certificate, certId);

/**
 * Returns a certificate's OCSP status.
 *
 * As in Vault, an unknown serial number is reported as `good`, because `no_store` roles issue certificates without
 * storing them. Issuers with the same subject and key count as one issuer.
 */
function getCertificateStatus(
  call: Call,
  responder: ParsedIssuer,
  certId: CertificateId,
): OcspSingleResponse['status'] {
  if (!isIssuerOf(responder.certificate, certId)) return 'unknown';
  const key = certificateStorageKey(certId.serial);
  const bytes = call.state.get(key);
  if (bytes === undefined) return 'good';
  const { issuerId, revokedAtMs } = certificateCodec.decode(bytes);
  const issuer = findIssuerById(call.state, issuerId);
  const isSameIssuer = issuer === undefined || isIssuerOf(issuer.certificate, certId);
  return revokedAtMs !== undefined && isSameIssuer ? { revokedAtMs: clampToRewinds(call, key, revokedAtMs) } : 'good';
}
