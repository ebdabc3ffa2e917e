import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { explainMismatch } from './claims.ts';
import type { JwtRole } from './facts.generated.ts';

/** Default tolerances for a token's time claims, used if a role sets none. They match Vault's. */
const defaultLeewaySeconds = { expiration: 150, notBefore: 150, clockSkew: 60 };

type Leeways = Pick<JwtRole, 'expirationLeeway' | 'notBeforeLeeway' | 'clockSkewLeeway'>;
export const defaultLeeways: Leeways = { expirationLeeway: 0, notBeforeLeeway: 0, clockSkewLeeway: 0 };

/**
 * Throws if the token is expired or not yet valid.
 *
 * - A missing `exp` defaults to the later of `iat` and `nbf`, plus the expiration leeway.
 * - A missing `nbf` defaults to `iat`, or else to `exp` minus the not-before leeway.
 */
export function validateTimeClaims(claims: JsonObject, leeways: Leeways, nowMs: number): void {
  const [issued, from, until] = [claims['iat'], claims['nbf'], claims['exp']].map(parseNumericDate);
  if (issued === 0 && from === 0 && until === 0)
    throw createInvalidTokenError('no issued at (iat), not before (nbf), or expiration time (exp) claims in token');
  const skew = resolveLeeway(leeways.clockSkewLeeway, defaultLeewaySeconds.clockSkew);
  const ends =
    until ||
    Math.max(issued ?? 0, from ?? 0) + resolveLeeway(leeways.expirationLeeway, defaultLeewaySeconds.expiration);
  const begins = from || issued || ends - resolveLeeway(leeways.notBeforeLeeway, defaultLeewaySeconds.notBefore);
  const now = nowMs / 1000;
  if (ends + skew <= now) throw createInvalidTokenError('invalid expiration time (exp) claim: token is expired');
  if (begins - skew > now) throw createInvalidTokenError('invalid not before (nbf) claim: token not yet valid');
  if ((issued ?? 0) - skew > now)
    throw createInvalidTokenError('invalid issued at (iat) claim: token issued in the future');
}

function parseNumericDate(claim: unknown): number {
  if (claim === undefined || claim === null) return 0;
  if (typeof claim !== 'number') throw createInvalidTokenError('iat, nbf and exp must be numbers');
  return claim;
}

function resolveLeeway(leeway: number | undefined, fallback: number): number {
  return leeway === undefined ? 0 : leeway === 0 ? fallback : leeway;
}

/**
 * Throws unless the token's `aud` claim contains one of the `bound` audiences. If `bound` is empty, the token must have
 * no audience: a token that has one is assumed to be for another service.
 */
export function requireAudience(claims: JsonObject, bound: readonly string[]): void {
  const { aud } = claims;
  const audiences = typeof aud === 'string' ? [aud] : aud === undefined ? [] : aud;
  if (!Array.isArray(audiences) || !audiences.every((audience) => typeof audience === 'string'))
    throw createInvalidTokenError('the audience (aud) claim must be a string or a list of strings');
  if (bound.length === 0 && audiences.length > 0)
    throw new LockstepError('invalid-input', 'audience claim found in JWT but no audiences bound to the role');
  if (bound.length > 0 && !audiences.some((audience) => bound.includes(audience)))
    throw explainMismatch(
      createInvalidTokenError('invalid audience (aud) claim: audience claim does not match any expected audience'),
      { name: 'aud', claimed: aud, allowed: bound },
    );
}

export function requireBoundSubject(claims: JsonObject, bound: string): void {
  if (bound !== '' && claims['sub'] !== bound) throw createInvalidTokenError('invalid subject (sub) claim');
}

export function createInvalidTokenError(reason: string, cause?: unknown): LockstepError {
  return new LockstepError('invalid-input', `error validating token: ${reason}`, { cause });
}
