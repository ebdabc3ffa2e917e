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
  /** The path from the root namespace. */
  readonly path: string;
  /** The path of the request's namespace. Omitted or empty for the root namespace. */
  readonly namespacePath?: string;
  /** Returns further paths whose quotas cover the request. */
  readonly otherPaths?: () => readonly string[];
  /** Returns the role of a login, or an empty string. */
  readonly role: () => string;
}

/**
 * Returns the quotas of the given kind for a request: the most specific one for its path, and for each of its other
 * paths. A quota for a login role wins over other quotas. Otherwise the longest path wins.
 */
export function findQuotasForRequest(
  state: Pick<ReadableState, 'get'>,
  { kind, path, namespacePath = '', otherPaths, role }: Pick<Quota, 'kind'> & QuotaRequest,
): readonly Quota[] {
  const quotas = readQuotas(state);
  if (quotas.length === 0) return [];
  const findMostSpecific = (candidates: readonly Quota[], covered: string): readonly Quota[] =>
    candidates
      .filter((quota) => quota.kind === kind && coversPath(quota.path, covered))
      .filter((quota) => quota.namespacePath === namespacePath || quota.path === '' || quota.isInheritable)
      // Compare role names case-insensitively, as logins do.
      .filter((quota) => quota.role === '' || quota.role.toLowerCase() === role().toLowerCase())
      .sort((a, b) => getSpecificity(b) - getSpecificity(a))
      .slice(0, 1);
  // A batch can have a thousand other paths. All are in the request's mount, so skip the quotas that cannot be.
  const firstSegment = path.slice(0, path.indexOf('/') + 1);
  const remaining = quotas.filter((quota) => quota.path.startsWith(firstSegment) && !coversPath(quota.path, path));
  const others = remaining.length === 0 ? [] : (otherPaths?.() ?? []);
  return [...findMostSpecific(quotas, path), ...new Set(others.flatMap((one) => findMostSpecific(remaining, one)))];
}

function getSpecificity({ path, role }: Quota): number {
  return path.length + (role === '' ? 0 : mountPathLengthMax);
}

/** Reports whether a quota's path, such as `secret/` or `secret/app*`, covers `path`. The empty path covers all. */
function coversPath(quotaPath: string, path: string): boolean {
  if (quotaPath.endsWith('*')) return path.startsWith(quotaPath.slice(0, -1));
  return quotaPath === '' || quotaPath === path || (quotaPath.endsWith('/') && `${path}/`.startsWith(quotaPath));
}
