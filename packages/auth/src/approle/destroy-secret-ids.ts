import type { Call, Decision } from '@lockstep/contract/engine';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import type { AppRoleFact, IssuedSecretId } from './facts.generated.ts';
import { isSecretIdLive } from './find-secret-id.ts';
import { rolePurgeTimerPrefix, secretIdPrefix } from './keys.ts';
import { secretIdPurgeBatchSizeMax } from './limits.ts';
import { readSecretId } from './secret-id-record.ts';

export function destroySecretId({ uid, hash }: IssuedSecretId): Decision<AppRoleFact> {
  return { facts: [{ type: 'secretIdsDeleted', uid, hashes: [hash], hasMore: false }], reply: {} };
}

/** Deletes an expired secret ID, or the next batch of a deleted role's secret IDs. */
export async function purgeSecretIds(call: Call, dueKey: string): Promise<Decision<AppRoleFact>> {
  if (!dueKey.startsWith(rolePurgeTimerPrefix)) {
    const value = readSecretId(call.state, dueKey);
    return value === undefined || isSecretIdLive(call, value) ? { reply: {} } : destroySecretId(value);
  }
  const uid = dueKey.slice(rolePurgeTimerPrefix.length);
  const prefix = secretIdPrefix(uid);
  const keys = await call.state.keys({ prefix, limit: secretIdPurgeBatchSizeMax });
  if (keys.length === 0) return { reply: {} };
  const hashes = keys.map((key) => key.slice(prefix.length));
  const hasMore = keys.length === secretIdPurgeBatchSizeMax;
  return { facts: [{ type: 'secretIdsDeleted', uid, hashes, hasMore }], reply: {} };
}

export const purgeTimers: readonly TimerRule[] = [
  { prefix: rolePurgeTimerPrefix, class: 'exempt' },
  { prefix: '', class: 'exempt', findDueMs: (state, key) => readSecretId(state, key)?.expiresMs || undefined },
];
