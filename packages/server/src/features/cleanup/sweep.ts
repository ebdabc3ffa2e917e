import { findInvalidatedTokens, type TokenSweepBatch, findExpiredTokens } from '@lockstep/auth/token/sweep-tokens';
import { MountId } from '@lockstep/contract/ids';
import { mountPendingDeletionPrefix } from '@lockstep/engine-system/keys';
import type { Host } from '../../request/host.ts';
import { type HostFact, hostFacts } from '../../apply/facts.generated.ts';
import { listExpiredIdempotencyKeys } from '../../apply/idempotency.ts';
import { mountsPurgedPerCleanupMax, keysPerExpirySweepMax, tokensScannedPerCleanupMax } from '../../limits.ts';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { tokenIssuanceGroup } from '../../apply/issuance-limits.ts';
import type { RemovalListener } from './backpressure.ts';
import { sweepRemountedLeases } from './sweep-moved.ts';
import { sweepMountsBeingDisabled, buildFactsToPurgeDisabledMounts } from './sweep-dependents.ts';
import { type TokenCleanupCursor, sweepTokenChildrenAndLeases } from './sweep-token-dependents.ts';
import { buildVersionHistoryFacts } from '../../apply/leader-version.ts';
import { encodeTransaction, type FactRecord, type TransactionExpectation } from '../../apply/transaction.ts';
import { rootScope } from '../../request/scope.ts';

/** A batch of cleanup facts for one transaction, and their preconditions. */
interface ConditionalBatch {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly TransactionExpectation[];
  readonly keys: number;
}

/**
 * Positions at which the next cleanup round resumes its scans. They are held only in memory, so the scans restart after
 * a leader change or a snapshot restore.
 */
export interface SweepCursor {
  restoredIndex: number;
  /** Position in the token expiry index. Resuming here avoids LevelDB's slow iteration over deleted keys. */
  expired: string;
  /** Position in the scan of all tokens. */
  allTokens: string;
  /** Position in the scan of expired and revoked tokens that have dependents. */
  dependents: TokenCleanupCursor | undefined;
  /** Maps the id of each mount that is being disabled to the position reached in scanning its leases. */
  closing: Map<string, string>;
  /** Position in the scan of a moved mount's old tokens and leases. */
  moved: string;
}

export function newSweepCursor(): SweepCursor {
  return { restoredIndex: 0, expired: '', allTokens: '', dependents: undefined, closing: new Map(), moved: '' };
}

/**
 * Runs one cleanup round. Removes a limited number of expired idempotency records and invalid tokens, and cleans up
 * after revoked tokens and disabled mounts. Also adds this build to the version history if it is missing.
 *
 * @returns The number of storage keys cleaned up, and whether more remain.
 * @throws {LockstepError} If no leader is available.
 */
export async function sweepExpiredRecords(
  host: Host,
  deadline: number,
  cursor: SweepCursor = newSweepCursor(),
  onRemoved?: RemovalListener,
): Promise<{ readonly keys: number; readonly isMore: boolean }> {
  const now = await host.confirmRead(deadline);
  const { restoredIndex } = host;
  const rollbackMs = host.rollback.timeMs;
  if (cursor.restoredIndex !== restoredIndex) Object.assign(cursor, newSweepCursor(), { restoredIndex });
  const state = host.state(clusterMounts.token);
  const expired = await findExpiredTokens(state, { nowMs: now, from: cursor.expired, limit: keysPerExpirySweepMax });
  const dead = await findInvalidatedTokens(state, {
    nowMs: now,
    from: cursor.allTokens,
    limit: tokensScannedPerCleanupMax,
    rollbackMs,
  });
  const dependents = await sweepTokenChildrenAndLeases(host, cursor.dependents);
  const closing = await sweepMountsBeingDisabled(host, cursor.closing);
  const moved = await sweepRemountedLeases(host, cursor.moved);
  const batches = [
    { ...(await sweepIdempotencyRecords(host, now)), passed: () => undefined },
    {
      ...toTokenBatch(host, expired),
      passed: () => {
        cursor.expired = expired.next;
        onRemoved?.(tokenIssuanceGroup, expired.facts.length, expired.lagMs);
      },
    },
    { ...toTokenBatch(host, dead), passed: () => undefined },
    { ...dependents, expects: [], passed: () => (cursor.dependents = dependents.next) },
    { ...closing, expects: [], passed: () => undefined },
    { ...moved, expects: [], passed: () => (cursor.moved = moved.next) },
    { ...(await buildFactsToPurgeDisabledMounts(host, now)), expects: [], passed: () => undefined },
    { ...(await sweepDisabledMount(host)), passed: () => undefined },
    {
      facts: buildVersionHistoryFacts(host.state(clusterMounts.system), host.factVersion),
      expects: [],
      keys: 0,
      passed: () => undefined,
    },
  ];
  // Advance the token scan even if its cleanup batch fails below. The next full scan finds any tokens that were missed.
  cursor.allTokens = dead.next;
  let keys = 0;
  for (const { facts, expects, keys: swept, passed } of batches) {
    if (facts.length === 0) {
      passed();
      continue;
    }
    const transaction = encodeTransaction({ facts, expects, idempotency: undefined, restoredIndex });
    const recorded = await host.record(transaction, deadline, { allowedWhenDiskFull: true });
    // After a conflict or a lost leader, the next round retries the batch.
    if (recorded.kind !== 'applied') continue;
    keys += swept;
    passed();
  }
  // Request another round if this one cleaned up a mount that is being disabled, because its data must still be
  // deleted.
  const isUnfinished = closing.keys > 0 || moved.keys > 0 || dependents.next !== undefined;
  return { keys, isMore: isUnfinished || batches.some(({ keys: swept }) => swept >= keysPerExpirySweepMax) };
}

async function sweepIdempotencyRecords(host: Host, now: number): Promise<ConditionalBatch> {
  const dueKeys = await listExpiredIdempotencyKeys(host.state(internalMountId), now, keysPerExpirySweepMax);
  return {
    facts: dueKeys.length === 0 ? [] : [hostFact(host, { type: 'idempotencyRecordsExpired', dueKeys })],
    expects: [],
    keys: dueKeys.length,
  };
}

function toTokenBatch(host: Host, { facts, expects }: TokenSweepBatch): ConditionalBatch {
  return {
    facts: facts.map((fact) => ({ mount: clusterMounts.token, factVersion: host.factVersion, fact })),
    expects: expects.map((expect) => ({ ...expect, mount: clusterMounts.token })),
    keys: facts.length,
  };
}

/** Builds the facts that delete the next batch of keys of the first disabled mount. */
async function sweepDisabledMount(host: Host): Promise<ConditionalBatch> {
  const [first] = await host
    .state(rootScope.mounts.system)
    .keys({ prefix: mountPendingDeletionPrefix, limit: mountsPurgedPerCleanupMax });
  if (first === undefined) return { facts: [], expects: [], keys: 0 };
  const mount = first.slice(mountPendingDeletionPrefix.length);
  const keys = await host.state(MountId(mount)).keys({ prefix: '', limit: keysPerExpirySweepMax });
  const dropped: readonly HostFact[] = keys.length === 0 ? [] : [{ type: 'keysDropped', mount, keys }];
  const isLast = keys.length < keysPerExpirySweepMax;
  const purged: readonly HostFact[] = isLast ? [{ type: 'mountPurged', mount }] : [];
  return { facts: [...dropped, ...purged].map((fact) => hostFact(host, fact)), expects: [], keys: keys.length };
}

function hostFact(host: Host, fact: HostFact): FactRecord {
  return { mount: internalMountId, factVersion: host.factVersion, fact: hostFacts.encode(fact) };
}
