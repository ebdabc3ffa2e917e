import { readCounter } from '@lockstep/contract/counter';
import type { Call } from '@lockstep/contract/engine';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { accountPrefix, accountLastUsedStorageKey, ordersByAccountPrefix } from '../acme/keys.ts';
import { getAcmeConfig, getAcmeMaxTtlSeconds } from '../acme/acme-config.ts';
import { acmeMaxTtlSecondsDefault } from '../acme/limits.ts';
import { acmeAccountCodec, type TidyOptions } from '../facts.generated.ts';

/**
 * Scans one page of ACME accounts and returns the unused ones. An account is unused if it has no orders and has had no
 * valid certificate in the last `acmeSafetySeconds`.
 */
export async function findUnusedAcmeAccounts(
  { state, cluster }: Pick<Call, 'state' | 'cluster'>,
  from: string,
  { pageSize, acmeSafetySeconds }: Pick<TidyOptions, 'pageSize' | 'acmeSafetySeconds'>,
): Promise<{ readonly accounts: readonly string[]; readonly next: string | undefined }> {
  const keys = await state.keys({ prefix: accountPrefix, from, limit: pageSize });
  const { stableMs } = cluster.time();
  const accounts: string[] = [];
  const scanned = ignoreConflicts(state, 'accounts that are in use must not delay the scan');
  const lifetimeMs = Math.max(getAcmeMaxTtlSeconds(getAcmeConfig(state)), acmeMaxTtlSecondsDefault) * 1000;
  for (const key of keys) {
    const id = key.slice(accountPrefix.length);
    const stored = scanned.get(key);
    const used = scanned.get(accountLastUsedStorageKey(id));
    if (stored === undefined) continue;
    const unusedSinceMs =
      used === undefined ? acmeAccountCodec.decode(stored).createdMs : readCounter(used) + lifetimeMs;
    const isOld = unusedSinceMs + acmeSafetySeconds * 1000 < stableMs;
    if (!isOld) continue;
    // An account that gets a certificate before the commit is kept.
    state.version(accountLastUsedStorageKey(id));
    if ((await state.keys({ prefix: ordersByAccountPrefix(id), limit: 1 })).length === 0) accounts.push(id);
  }
  const last = keys.at(-1);
  return { accounts, next: last !== undefined && keys.length === pageSize ? `${last}0` : undefined };
}
