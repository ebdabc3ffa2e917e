import { findInvalidatedTokens, type TokenSweepBatch, findExpiredTokens } from '@lockstep/auth/token/sweep-tokens';
import { getTokenNamespace, readTokenRecord } from '@lockstep/auth/token/lookup';
import { rootNamespace } from '@lockstep/contract/ids';
import type { LogWriter, StateReader } from '../../request/host-interfaces.ts';
import { getPausedPromotionMs } from '../../apply/external-calls.ts';
import { listExpiredIdempotencyKeys } from '../../apply/idempotency.ts';
import { keysPerExpirySweepMax, tokensScannedPerCleanupMax } from '../../limits.ts';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { getTokenIssuanceGroup } from '../../apply/issuance-limits.ts';
import type { RemovalListener } from './backpressure.ts';
import { sweepTokenChildrenAndLeases } from './sweep-token-dependents.ts';
import { buildVersionHistoryFacts } from '../../apply/leader-version.ts';
import { encodeTransaction } from '../../apply/transaction.ts';
import { findTenantId, rootScope } from '../../request/scope.ts';
import { buildMountCleanupBatches, toHostFactRecord, type ConditionalBatch, type SweepCursor } from './sweep-mounts.ts';
import { sweepNamespaces } from './sweep-namespaces.ts';

export function newSweepCursor(): SweepCursor {
  return {
    restoredIndex: 0,
    createdFromMs: 0,
    expired: '',
    allTokens: '',
    dependents: undefined,
    closing: new Map(),
    moved: new Map(),
    namespaces: '',
  };
}

/**
 * Runs one cleanup round. Removes a limited number of expired idempotency records and invalid tokens, and cleans up
 * after revoked tokens, disabled mounts and deleted namespaces. Also adds this build to the version history if it is missing.
 *
 * @returns The number of storage keys cleaned up, and whether more remain.
 * @throws {LockstepError} If no leader is available.
 */
export async function sweepExpiredRecords(
  host: LogWriter,
  deadline: number,
  cursor: SweepCursor = newSweepCursor(),
  onRemoved?: RemovalListener,
): Promise<{ readonly keys: number; readonly isMore: boolean }> {
  const now = await host.confirmRead(deadline);
  const { restoredIndex } = host;
  // Removing a token revokes its leases, so a token that may have lost a renewal must stay.
  const createdFromMs = getPausedPromotionMs(host);
  if (cursor.restoredIndex !== restoredIndex || cursor.createdFromMs !== createdFromMs)
    Object.assign(cursor, newSweepCursor(), { restoredIndex, createdFromMs });
  const range = { nowMs: now, createdFromMs };
  const state = host.state(clusterMounts.token);
  const expired = await findExpiredTokens(state, { ...range, from: cursor.expired, limit: keysPerExpirySweepMax });
  const expiredByGroup = groupByIssuanceGroup(host, expired.ids);
  const dead = await findInvalidatedTokens(state, {
    ...range,
    from: cursor.allTokens,
    limit: tokensScannedPerCleanupMax,
    rollbackMs: host.rollback.timeMs,
  });
  const dependents = await sweepTokenChildrenAndLeases(host, cursor.dependents);
  const mounts = await buildMountCleanupBatches(host, rootScope, { cursor, now });
  const batches = [
    await sweepIdempotencyRecords(host, now),
    {
      ...toTokenBatch(host, expired),
      passed: () => {
        cursor.expired = expired.next;
        for (const [group, { length }] of expiredByGroup) onRemoved?.(group, length, expired.lagMs);
      },
    },
    toTokenBatch(host, dead),
    { ...dependents, expects: [], passed: () => (cursor.dependents = dependents.next) },
    ...mounts,
    {
      facts: buildVersionHistoryFacts(host.state(clusterMounts.system), host.factVersion),
      expects: [],
      keys: 0,
    },
  ];
  // Advance the token scan even if its cleanup batch fails below. The next full scan finds any tokens that were missed.
  cursor.allTokens = dead.next;
  const record = (list: readonly ConditionalBatch[]): Promise<number> =>
    recordBatches(host, list, { restoredIndex, decidedMs: now, deadline });
  const rootKeys = await record(batches);
  const namespaceKeys = await sweepNamespaces(host, { cursor, now, record });
  // Request another round if this one cleaned up a mount or a namespace, because its next step may now be possible.
  const isUnfinished =
    namespaceKeys > 0 ||
    expired.isFull ||
    mounts.some(({ keys }) => keys > 0) ||
    dependents.next !== undefined ||
    dependents.hasQueuedMore;
  const isMore = isUnfinished || batches.some(({ keys }) => keys >= keysPerExpirySweepMax);
  return { keys: rootKeys + namespaceKeys, isMore };
}

function groupByIssuanceGroup(host: StateReader, tokenIds: readonly string[]): ReadonlyMap<string, readonly string[]> {
  return Map.groupBy(tokenIds, (id) => {
    const token = readTokenRecord(host.state(clusterMounts.token), id);
    return getTokenIssuanceGroup(token === undefined ? rootNamespace : findTenantId(host, getTokenNamespace(token)));
  });
}

/** Records each batch in its own transaction. Returns the number of keys that the applied batches cleaned up. */
async function recordBatches(
  host: LogWriter,
  batches: readonly ConditionalBatch[],
  { deadline, ...decided }: { readonly restoredIndex: number; readonly decidedMs: number; readonly deadline: number },
): Promise<number> {
  let keys = 0;
  for (const { facts, expects, keys: swept, passed } of batches) {
    if (facts.length > 0) {
      const transaction = encodeTransaction({ facts, expects, idempotency: undefined, ...decided });
      const recorded = await host.record(transaction, deadline, { allowedWhenDiskFull: true });
      // After a conflict or a lost leader, the next round retries the batch.
      if (recorded.kind !== 'applied') continue;
      keys += swept;
    }
    passed?.();
  }
  return keys;
}

async function sweepIdempotencyRecords(host: StateReader, now: number): Promise<ConditionalBatch> {
  const dueKeys = await listExpiredIdempotencyKeys(host.state(internalMountId), now, keysPerExpirySweepMax);
  return {
    facts: dueKeys.length === 0 ? [] : [toHostFactRecord(host, { type: 'idempotencyRecordsExpired', dueKeys })],
    expects: [],
    keys: dueKeys.length,
  };
}

function toTokenBatch(host: StateReader, { facts, expects }: TokenSweepBatch): ConditionalBatch {
  return {
    facts: facts.map((fact) => ({ mount: clusterMounts.token, factVersion: host.factVersion, fact })),
    expects: expects.map((expect) => ({ ...expect, mount: clusterMounts.token })),
    keys: facts.length,
  };
}
