import { formatGoDuration } from './base/duration.ts';
import type { MountView } from './engine.ts';

/** The default and the maximum TTL of a mount that sets none: 32 days, as in Vault. */
export const defaultTtlSeconds: number = 768 * 3_600;

/** A granted TTL, with a warning if the requested value was capped. */
export interface EffectiveTtl {
  readonly seconds: number;
  readonly warnings: readonly string[];
}

/**
 * Calculates the TTL of a new or renewed lease or token. The TTL is the period if set, otherwise the requested TTL,
 * otherwise the mount's default. It is capped by the mount's maximum and the explicit maximum.
 *
 * @param request - Durations in seconds; 0 means unset. `ageSeconds` is the time since issuance, which counts against
 * the maximums.
 */
export function calculateTtl(
  mount: Pick<MountView, 'defaultLeaseTtlSeconds' | 'maxLeaseTtlSeconds'>,
  request: {
    readonly ttlSeconds: number;
    readonly periodSeconds: number;
    readonly explicitMaxTtlSeconds: number;
    readonly ageSeconds: number;
  },
): EffectiveTtl {
  const { periodSeconds, explicitMaxTtlSeconds, ageSeconds } = request;
  const isPeriodic = periodSeconds > 0;
  const wanted = isPeriodic
    ? periodSeconds
    : request.ttlSeconds > 0
      ? request.ttlSeconds
      : mount.defaultLeaseTtlSeconds;
  // A periodic token gets its full period at every renewal. Only an explicit maximum limits its lifetime.
  const mountMax = isPeriodic ? mount.maxLeaseTtlSeconds : mount.maxLeaseTtlSeconds - ageSeconds;
  const explicitMax = explicitMaxTtlSeconds > 0 ? explicitMaxTtlSeconds - ageSeconds : Number.POSITIVE_INFINITY;
  const seconds = Math.max(0, Math.min(wanted, mountMax, explicitMax));
  const isExplicit = isPeriodic || request.ttlSeconds > 0;
  return {
    seconds,
    warnings:
      seconds < wanted && isExplicit
        ? [
            `TTL of "${formatGoDuration(wanted)}" exceeded the effective max_ttl of "${formatGoDuration(seconds)}"; TTL value is capped accordingly`,
          ]
        : [],
  };
}
