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

/** The parts of a request that select its quota. The functions run only if needed. */
export interface QuotaRequest {
  readonly path: string;
  /** Returns further paths whose quotas cover the request. */
  readonly otherPaths?: () => readonly string[];
  /** Returns the role of a login, or an empty string. */
  readonly role: () => string;
}

/**
 * Returns the most specific quota of the given kind for a request, if any. A quota for a login role wins over other
 * quotas. Otherwise the longest path wins.
 */
export function findQuotaForRequest(
  state: Pick<ReadableState, 'get'>,
  { kind, path, otherPaths, role }: Pick<Quota, 'kind'> & QuotaRequest,
): Quota | undefined {
  const quotas = readQuotas(state);
  if (quotas.length === 0) return undefined;
  const paths = [path, ...(otherPaths?.() ?? [])];
  const matches = (candidate: Quota): boolean =>
    candidate.kind === kind &&
    paths.some((one) => coversPath(candidate.path, one)) &&
    // Compare role names case-insensitively, as logins do.
    (candidate.role === '' || candidate.role.toLowerCase() === role().toLowerCase());
  const specificity = (candidate: Quota): number =>
    candidate.path.length + (candidate.role === '' ? 0 : mountPathLengthMax);
  return quotas
    .filter(matches)
    .reduce<Quota | undefined>(
      (best, candidate) => (best === undefined || specificity(candidate) > specificity(best) ? candidate : best),
      undefined,
    );
}

/** Reports whether a quota's path, such as `secret/` or `secret/app*`, covers `path`. The empty path covers all. */
function coversPath(quotaPath: string, path: string): boolean {
  if (quotaPath.endsWith('*')) return path.startsWith(quotaPath.slice(0, -1));
  return quotaPath === '' || quotaPath === path || (quotaPath.endsWith('/') && `${path}/`.startsWith(quotaPath));
}
