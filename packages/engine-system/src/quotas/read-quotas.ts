import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type Quota, quotaSettingsCodec, storedQuotasCodec } from '../facts.generated.ts';
import { quotaSettingsKey, quotasKey } from '../keys.ts';
import { mountPathLengthMax } from '../limits.ts';

const parse = memoise((bytes) => storedQuotasCodec.decode(bytes));

export function readQuotas(state: Pick<ReadableState, 'get'>): readonly Quota[] {
  const stored = state.get(quotasKey);
  return stored === undefined ? [] : parse(stored).quotas;
}

/** OpenBao's: what opens and repairs a cluster is never refused for being asked often. */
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
 * The quota of a kind that says the most of a request: one for its role, then the one with the longest path. Undefined where none is
 * about it. `role` is asked only where a quota is for one.
 */
export function quotaFor(
  state: Pick<ReadableState, 'get'>,
  { kind, path, role }: Pick<Quota, 'kind' | 'path'> & { readonly role: () => string },
): Quota | undefined {
  const fits = (one: Quota): boolean =>
    one.kind === kind &&
    (one.path.endsWith('*') ? path.startsWith(one.path.slice(0, -1)) : one.path === path || isBelow(path, one.path)) &&
    // Logins find their role whatever the case of its name.
    (one.role === '' || one.role.toLowerCase() === role().toLowerCase());
  const says = (one: Quota): number => one.path.length + (one.role === '' ? 0 : mountPathLengthMax);
  return readQuotas(state)
    .filter(fits)
    .reduce<Quota | undefined>((most, one) => (most === undefined || says(one) > says(most) ? one : most), undefined);
}

/** `''` is everything, `secret/` the mount. */
function isBelow(path: string, above: string): boolean {
  return above === '' || (above.endsWith('/') && `${path}/`.startsWith(above));
}
