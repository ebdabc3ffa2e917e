import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { JwtRole } from './facts.generated.ts';

/** Leeways used if a role sets none, as in Vault. */
const usualLeeway = { expiration: 150, notBefore: 150, clockSkew: 60 };

type Leeways = Pick<JwtRole, 'expirationLeeway' | 'notBeforeLeeway' | 'clockSkewLeeway'>;
export const usualLeeways: Leeways = { expirationLeeway: 0, notBeforeLeeway: 0, clockSkewLeeway: 0 };

/**
 * Throws if the token is expired or not yet valid. Without `exp`, it is valid for the expiration leeway after `iat` or
 * `nbf`. Without `nbf` and `iat`, it is valid for the not-before leeway before `exp`.
 */
export function requireCurrent(claims: JsonObject, leeways: Leeways, nowMs: number): void {
  const [issued, from, until] = [claims['iat'], claims['nbf'], claims['exp']].map(secondsOf);
  if (issued === 0 && from === 0 && until === 0)
    throw refused('no issued at (iat), not before (nbf), or expiration time (exp) claims in token');
  const skew = leewayOf(leeways.clockSkewLeeway, usualLeeway.clockSkew);
  const ends = until || Math.max(issued ?? 0, from ?? 0) + leewayOf(leeways.expirationLeeway, usualLeeway.expiration);
  const begins = from || issued || ends - leewayOf(leeways.notBeforeLeeway, usualLeeway.notBefore);
  const now = nowMs / 1000;
  if (ends + skew <= now) throw refused('invalid expiration time (exp) claim: token is expired');
  if (begins - skew > now) throw refused('invalid not before (nbf) claim: token not yet valid');
  if ((issued ?? 0) - skew > now) throw refused('invalid issued at (iat) claim: token issued in the future');
}

function secondsOf(claim: unknown): number {
  if (claim === undefined) return 0;
  if (typeof claim !== 'number') throw refused('iat, nbf and exp must be numbers');
  return claim;
}

function leewayOf(leeway: number | undefined, usual: number): number {
  return leeway === undefined ? 0 : leeway === 0 ? usual : leeway;
}

/**
 * Requires an exact match with one of the bound audiences. If none is bound, the token must have no audience, since it
 * would be intended for another service.
 */
export function requireAudience(claims: JsonObject, bound: readonly string[]): void {
  const { aud } = claims;
  const audiences = typeof aud === 'string' ? [aud] : aud === undefined ? [] : aud;
  if (!Array.isArray(audiences) || !audiences.every((one) => typeof one === 'string'))
    throw refused('the audience (aud) claim must be a string or a list of strings');
  if (bound.length === 0 && audiences.length > 0)
    throw new LockstepError('invalid-input', 'audience claim found in JWT but no audiences bound to the role');
  if (bound.length > 0 && !audiences.some((one) => bound.includes(one)))
    throw refused('invalid audience (aud) claim: audience claim does not match any expected audience');
}

export function requireSubject(claims: JsonObject, bound: string): void {
  if (bound !== '' && claims['sub'] !== bound) throw refused('invalid subject (sub) claim');
}

export function refused(why: string, cause?: unknown): LockstepError {
  return new LockstepError('invalid-input', `error validating token: ${why}`, { cause });
}
