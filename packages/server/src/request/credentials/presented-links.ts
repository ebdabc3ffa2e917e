import { verifyClaimLinks } from '@lockstep/auth/token/signed-links';
import type { LoginGrant } from '@lockstep/contract/engine';
import { isObject } from '@lockstep/contract/fields';
import { provenanceClaim } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { clusterMounts } from '@lockstep/storage/mounts';
import { parseCertificateForPathValidation } from '@lockstep/x509/path/path-certificate';
import { readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { readUris } from '@lockstep/x509/uri-names';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { NetworkOrigin } from '../authorize/request-caller.ts';
import { listChainLinks } from './chain-links.ts';

/**
 * A signature and links need more characters. Skipping shorter texts bounds the parse errors that one request can
 * cause.
 */
const linkedJwtLengthMin = 128;

/**
 * Returns the links of everything that a login presented: those of its grant, of each JWT among its fields, of an
 * implied SVID, and of the bearer token and client certificate if the handler read them. An auth method therefore
 * cannot omit them.
 */
export function listPresentedLinks(
  runtime: StateReader,
  admitted: AdmittedRequest,
  grant: LoginGrant,
): readonly Link[] {
  const { texts, certificate } = getPresented(admitted);
  return [
    ...(grant.provenance ?? []),
    ...listJwtLinks(runtime, texts),
    ...(admitted.call.from?.impliedSvid?.links ?? []),
    ...(certificate === undefined
      ? []
      : listChainLinks(runtime, admitted.scope, certificate, grant.issuers ?? admitted.call.from?.authorities ?? [])),
  ];
}

/** Returns the links of each JWT of this cluster among `texts`. */
export function listJwtLinks(runtime: StateReader, texts: readonly string[]): readonly Link[] {
  return texts.flatMap((text) => verifyClaimLinks(runtime.state(clusterMounts.token), parseClaims(text)));
}

/**
 * Returns the subjects of the presented JWTs, the ID of an implied SVID and the URIs of the certificate, if they carry
 * links. None is verified.
 */
export function listPresentedSubjects(admitted: AdmittedRequest): readonly string[] {
  const { texts, certificate } = getPresented(admitted);
  const isLinked = certificate !== undefined && readCertificateOrigin(certificate).signed !== '';
  const uris = isLinked ? readUris(parseCertificateForPathValidation(certificate, 'certificate'), 'certificate') : [];
  const claims = texts.map(parseClaims).filter(isObject);
  const subjects = [...claims.map(({ sub }) => sub), admitted.call.from?.impliedSvid?.spiffeId];
  return [...subjects.filter((subject) => typeof subject === 'string'), ...uris];
}

function getPresented({ call: { from }, fields }: AdmittedRequest): {
  readonly texts: readonly string[];
  readonly certificate: Uint8Array | undefined;
} {
  const certificate = from instanceof NetworkOrigin && from.wasCertificateRead ? from.certificate : undefined;
  const bearerToken = from instanceof NetworkOrigin && from.wasBearerTokenRead ? from.bearerToken : undefined;
  const values = new Set<unknown>([...Object.values(fields), bearerToken?.revealText()]);
  return { texts: [...values].filter((value) => typeof value === 'string'), certificate };
}

/**
 * Accepts the same forms as go-jose, with which Vault and its plugins verify a JWT.
 * It ignores Unicode white space, and also reads the JSON serialization (RFC 7515, section 7.2).
 */
function parseClaims(text: string): unknown {
  if (text.length < linkedJwtLengthMin) return undefined;
  const jws = text.replaceAll(/\p{White_Space}+/gu, '');
  try {
    const encoded: unknown = jws.startsWith('{') ? JSON.parse(jws).payload : jws.split('.', 2)[1];
    const payload = Buffer.from(typeof encoded === 'string' ? encoded : '', 'base64url');
    return payload.includes(provenanceClaim) ? JSON.parse(payload.toString()) : undefined;
  } catch {
    return undefined;
  }
}
