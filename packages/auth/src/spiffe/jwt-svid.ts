import { LockstepError } from '@lockstep/contract/errors';
import type { TrustBundle } from '@lockstep/spiffe/bundle';
import { parseSpiffeId } from '@lockstep/spiffe/spiffe-id';
import type { VerifiedSvid } from '@lockstep/spiffe/x509-svid';
import { decodeProtectedHeader } from 'jose';
import { parseToken } from '../signed-token/parse-token.ts';
import { findSigningKey, supportedAlgorithms } from '../signed-token/verify-signature.ts';

/** Time by which a JWT-SVID's `nbf` may be in the future, for issuers whose clocks are ahead. */
const notBeforeLeewaySeconds = 60;

export interface JwtSvidRequirements {
  readonly trustDomain: string;
  /** The bundle of `trustDomain`, and of no other domain. */
  readonly bundle: TrustBundle;
  /** The token must have one of these. */
  readonly audiences: readonly string[];
  readonly nowMs: number;
}

/** The algorithms of JWT-SVID §2.1. */
const algorithms = supportedAlgorithms.filter((name) => name !== 'EdDSA');

/**
 * Validates a JWT-SVID (JWT-SVID §2 to §4), and returns its ID.
 *
 * @throws {LockstepError} `invalid-input` with the reason. The message contains nothing from the token.
 */
export async function verifyJwtSvid(
  text: string,
  { trustDomain, bundle, audiences, nowMs }: JwtSvidRequirements,
): Promise<VerifiedSvid> {
  if (audiences.length === 0) throw invalid("is refused, because the mount's config has no audience");
  const token = parseToken(text);
  const keys = bundle.jwtKeys.map((key) => ({ ...key, algorithm: undefined }));
  const authority = await findSigningKey(keys, token, algorithms);
  if (authority === undefined) throw invalid(`is not signed by a key of ${trustDomain}`);
  if (![undefined, 'JWT', 'JOSE'].includes(decodeProtectedHeader(text).typ))
    throw invalid('has a "typ" other than JWT or JOSE');
  const { sub, aud, exp, nbf = 0 } = token.claims;
  if (typeof exp !== 'number') throw invalid('has no "exp" claim');
  if (nowMs >= 1000 * exp) throw invalid('has expired');
  if (typeof nbf !== 'number' || nowMs < 1000 * (nbf - notBeforeLeewaySeconds)) throw invalid('is not valid yet');
  const claimed: readonly unknown[] = Array.isArray(aud) ? aud : [aud];
  if (!audiences.some((audience) => claimed.includes(audience))) throw invalid("has no audience of the mount's config");
  const id = typeof sub === 'string' ? parseSpiffeId(sub) : undefined;
  if (id?.trustDomain !== trustDomain)
    throw invalid(`has a "sub" that is not a SPIFFE ID below spiffe://${trustDomain}/`);
  return { ...id, authority };
}

const invalid = (reason: string): LockstepError => new LockstepError('invalid-input', `the JWT-SVID ${reason}`);
