import type { Call, Decision } from '@lockstep/contract/engine';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import type { AppRoleFact, IssuedSecretId } from './facts.generated.ts';
import { isSecretIdLive } from './find-secret-id.ts';
import { destructionPrefix, rolePurgeTimerPrefix, secretIdPrefix } from './keys.ts';
import { readSecretId } from './secret-id-record.ts';
import { sourcesFactVersion } from '@lockstep/contract/login-source';
import { defaultTtlSeconds } from '@lockstep/contract/ttl';

/** Maximum secret IDs of a deleted role purged per transaction, which keeps the log entry to a few kilobytes. */
const secretIdPurgeBatchSizeMax = 100;

/** Deletes a secret ID, and ends the tokens that it has obtained. */
export function destroySecretId(call: Call, issued: IssuedSecretId): Decision<AppRoleFact> {
  const marks = call.factVersion < sourcesFactVersion ? [] : [buildDestructionMark(call, issued.accessor)];
  return { facts: [buildDeletionFact(issued), ...marks], reply: {} };
}

/** The leader soon revokes the stored tokens, but the mark must outlast the batch tokens. */
export function buildDestructionMark({ now, mount }: Pick<Call, 'now' | 'mount'>, accessor: string): AppRoleFact {
  const seconds = Math.max(mount.maxLeaseTtlSeconds, defaultTtlSeconds);
  return { type: 'destructionMarked', accessor, untilMs: now + seconds * 1_000 };
}

export function buildDeletionFact({ uid, hash }: IssuedSecretId): AppRoleFact {
  return { type: 'secretIdsDeleted', uid, hashes: [hash], hasMore: false };
}

/** Deletes an expired secret ID or mark, or the next batch of a deleted role's secret IDs. */
export async function purgeSecretIds(call: Call, dueKey: string): Promise<Decision<AppRoleFact>> {
  if (dueKey.startsWith(destructionPrefix))
    return {
      facts: [{ type: 'destructionMarked', accessor: dueKey.slice(destructionPrefix.length), untilMs: 0 }],
      reply: {},
    };
  if (!dueKey.startsWith(rolePurgeTimerPrefix)) {
    const value = readSecretId(call.state, dueKey);
    return value === undefined || isSecretIdLive(call, value)
      ? { reply: {} }
      : { facts: [buildDeletionFact(value)], reply: {} };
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
  { prefix: destructionPrefix, class: 'exempt' },
  { prefix: rolePurgeTimerPrefix, class: 'exempt' },
  { prefix: '', class: 'exempt', findDueMs: (state, key) => readSecretId(state, key)?.expiresMs || undefined },
];
