import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Quota, quotaSettingsCodec, storedQuotasCodec } from '../facts.generated.ts';
import { quotaSettingsKey, quotasKey } from '../keys.ts';
import { mountPathLengthMax } from '../limits.ts';

const parse = memoizeParser((bytes) => storedQuotasCodec.decode(bytes));

export function readQuotas(state: Pick<ReadableState, 'get'>): readonly Quota[] {
  const stored = state.get(quotasKey);
  return stored === undefined ? [] : parse(stored).quotas;
}

/** OpenBao's default exemptions, so that rate limits never block unsealing, recovery or health checks. */
export const defaultRateLimitExemptPaths: readonly string[] = [
  'sys/generate-recovery-token/attempt',
  'sys/generate-recovery-token/update',
  'sys/generate-root/attempt',
  'sys/generate-root/update',
  'sys/health',
  'sys/seal-status',
  'sys/unseal',
];

const parseSettings = memoizeParser((bytes) => quotaSettingsCodec.decode(bytes));

export function readRateLimitExemptPaths(state: Pick<ReadableState, 'get'>): readonly string[] {
  const stored = state.get(quotaSettingsKey);
  return stored === undefined ? defaultRateLimitExemptPaths : parseSettings(stored).exemptPaths;
}

/**
 * Returns the most specific quota of the given kind for a request, if any. A quota for a login role wins over other
 * quotas. Otherwise the longest path wins. The `role` callback runs only if needed.
 */
export function findQuotaForRequest(
  state: Pick<ReadableState, 'get'>,
  { kind, path, role }: Pick<Quota, 'kind' | 'path'> & { readonly role: () => string },
): Quota | undefined {
  const matches = (candidate: Quota): boolean =>
    candidate.kind === kind &&
    (candidate.path.endsWith('*')
      ? path.startsWith(candidate.path.slice(0, -1))
      : candidate.path === path || isUnderPrefix(path, candidate.path)) &&
    // Compare role names case-insensitively, as logins do.
    (candidate.role === '' || candidate.role.toLowerCase() === role().toLowerCase());
  const specificity = (candidate: Quota): number =>
    candidate.path.length + (candidate.role === '' ? 0 : mountPathLengthMax);
  return readQuotas(state)
    .filter(matches)
    .reduce<Quota | undefined>(
      (best, candidate) => (best === undefined || specificity(candidate) > specificity(best) ? candidate : best),
      undefined,
    );
}

/** Reports whether `path` is under a prefix such as `secret/`. The empty prefix matches every path. */
function isUnderPrefix(path: string, prefix: string): boolean {
  return prefix === '' || (prefix.endsWith('/') && `${path}/`.startsWith(prefix));
}
