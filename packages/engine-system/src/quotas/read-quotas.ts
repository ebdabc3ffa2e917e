import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type Quota, quotaSettingsCodec, storedQuotasCodec } from '../facts.generated.ts';
import { quotaSettingsKey, quotasKey } from '../keys.ts';
import { mountPathLengthMax } from '../limits.ts';

const parse = memoise((bytes) => storedQuotasCodec.decode(bytes));

export function readQuotas(state: Pick<ReadableState, 'get'>): readonly Quota[] {
  const stored = state.get(quotasKey);
  return stored === undefined ? [] : parse(stored).quotas;
}

/** OpenBao's default exemptions, so that rate limits never block unsealing, recovery or health checks. */
export const usuallyExempt: readonly string[] = [
  'sys/generate-recovery-token/attempt',
  'sys/generate-recovery-token/update',
  'sys/generate-root/attempt',
  'sys/generate-root/update',
  'sys/health',
  'sys/seal-status',
  'sys/unseal',
];

const parseSettings = memoise((bytes) => quotaSettingsCodec.decode(bytes));

export function readExemptPaths(state: Pick<ReadableState, 'get'>): readonly string[] {
  const stored = state.get(quotaSettingsKey);
  return stored === undefined ? usuallyExempt : parseSettings(stored).exemptPaths;
}

/**
 * Returns the most specific quota of a kind that matches a request, if any. A role-based quota takes precedence, then
 * the longest path. `role` is called only if a role-based quota matches the path.
 */
export function quotaFor(
  state: Pick<ReadableState, 'get'>,
  { kind, path, role }: Pick<Quota, 'kind' | 'path'> & { readonly role: () => string },
): Quota | undefined {
  const fits = (one: Quota): boolean =>
    one.kind === kind &&
    (one.path.endsWith('*') ? path.startsWith(one.path.slice(0, -1)) : one.path === path || isBelow(path, one.path)) &&
    // Logins look up roles case-insensitively.
    (one.role === '' || one.role.toLowerCase() === role().toLowerCase());
  const says = (one: Quota): number => one.path.length + (one.role === '' ? 0 : mountPathLengthMax);
  return readQuotas(state)
    .filter(fits)
    .reduce<Quota | undefined>((most, one) => (most === undefined || says(one) > says(most) ? one : most), undefined);
}

/** Reports whether `path` is under a prefix such as `secret/`. The empty prefix matches every path. */
function isBelow(path: string, above: string): boolean {
  return above === '' || (above.endsWith('/') && `${path}/`.startsWith(above));
}
