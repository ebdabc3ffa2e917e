import { tryParseDuration } from '@lockstep/contract/duration';
import { findMountType, type ServiceEnvironment } from './environment.ts';
import { spiffeMount } from './names.ts';

/** Lifetime of a service's X.509-SVIDs, if the mount's `key_lifetime` allows it. */
const svidTtlSeconds = 3_600;
/** Lifetime of a service's JWT-SVIDs, if the mount's `key_lifetime` allows it. */
const jwtSvidTtlSeconds = 300;

export interface SpiffeSettings {
  readonly trustDomain: string;
  /** The fields of a derived SPIFFE role, in seconds. */
  readonly lifetimes: { readonly ttl: number; readonly jwt_ttl: number };
}

/** Completes a sentence about something that needs the SPIFFE mount. */
export const missingSpiffeRule: string = `needs a SPIFFE secrets engine at ${spiffeMount}, with a trust_domain in ${spiffeMount}config`;

/** Returns undefined unless the namespace has a configured SPIFFE mount. */
export function findSpiffeSettings(environment: ServiceEnvironment): SpiffeSettings | undefined {
  if (findMountType(environment, spiffeMount) !== 'spiffe') return undefined;
  const config = environment.readObject(`${spiffeMount}config`);
  const trustDomain = config?.['trust_domain'];
  if (typeof trustDomain !== 'string') return undefined;
  // A role's TTL can be at most two thirds of the key's lifetime.
  const keySeconds = tryParseDuration(config?.['key_lifetime']) || Infinity;
  const ttl = Math.min(svidTtlSeconds, Math.floor((2 * keySeconds) / 3));
  return {
    trustDomain: trustDomain.replace(/^spiffe:\/\//, ''),
    lifetimes: { ttl, jwt_ttl: Math.min(ttl, jwtSvidTtlSeconds) },
  };
}
