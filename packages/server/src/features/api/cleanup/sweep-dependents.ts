import { MountId } from '@lockstep/contract/ids';
import { tokensByAuthMountPrefix } from '@lockstep/auth/token/keys';
import { recentlyDisabledMountPrefix } from '@lockstep/engine-system/keys';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { type MountRecord, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { countLeases, listLeaseIds, readLease } from '@lockstep/engine-system/leases/read-leases';
import {
  type MountEntry,
  findRecentlyDisabledMount,
  findMountById,
  readMountTable,
} from '@lockstep/engine-system/mount-table';
import { clusterMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { findEngine } from '../../../apply/mount-engines.ts';
import {
  backgroundBatchBytesMax,
  disabledMountPurgeDelayMs,
  keysPerExpirySweepMax,
  mountsClosedPerSweepMax,
} from '../../../limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';

import type { FactRecord } from '../../../apply/transaction.ts';
import type { Scope } from '../../../request/scope.ts';
import { fitBatch, measureBatch } from '../../../background/batches.ts';

export interface CleanupBatch {
  readonly facts: readonly FactRecord[];
  readonly keys: number;
}

/**
 * Builds the next batch of cleanup facts for mounts that are being disabled. The facts revoke each mount's tokens and
 * leases. Once none remain, they remove the mount.
 *
 * @param cursors - Lease scan position by mount id. Updated in place.
 */
export async function sweepMountsBeingDisabled(
  runtime: StateReader,
  scope: Scope,
  cursors: Map<string, string>,
): Promise<CleanupBatch> {
  const closing = readMountTable(runtime.state(scope.mounts.system)).all.filter((mount) => mount.isClosing);
  const facts: FactRecord[] = [];
  let keys = 0;
  // A mount whose leases cannot be revoked must not block the others.
  for (const mount of closing) {
    const step = await sweepMountBeingDisabled(runtime, mount, cursors.get(mount.id) ?? '');
    facts.push(...step.facts);
    keys += step.keys;
    if (step.next === '') cursors.delete(mount.id);
    else cursors.set(mount.id, step.next);
    const tableWrites = facts.filter((fact) => fact.mount === scope.mounts.system).length;
    if (keys >= keysPerExpirySweepMax || tableWrites >= mountsClosedPerSweepMax) break;
    if (step.facts.length > 0 && measureBatch({ facts }) >= backgroundBatchBytesMax) break;
  }
  return { facts, keys };
}

/** Builds the next cleanup batch for a mount that is being disabled. Pass the previous batch's `next` as `after`. */
export async function sweepMountBeingDisabled(
  runtime: StateReader,
  closing: Pick<MountRecord, 'id' | 'path'>,
  after: string,
): Promise<CleanupBatch & { readonly next: string }> {
  return await fitBatch(keysPerExpirySweepMax, (limit) => buildUnmountBatch(runtime, closing, after, limit));
}

async function buildUnmountBatch(
  runtime: StateReader,
  closing: Pick<MountRecord, 'id' | 'path'>,
  after: string,
  limit: number,
): Promise<CleanupBatch & { readonly next: string }> {
  const mounts = getSiblingMounts(closing.id);
  const prefix = tokensByAuthMountPrefix(closing.id);
  const logins = await runtime.state(clusterMounts.token).keys({ prefix, limit });
  const leases = runtime.state(mounts.lease);
  const count = countLeases(leases, closing.id);
  const { factVersion } = runtime;
  if (logins.length === 0 && count === 0) {
    const mount = findMountById(runtime.state(mounts.system), closing.id);
    // Another node has already removed the mount.
    if (mount === undefined) return { facts: [], keys: 0, next: '' };
    const fact: SystemFact = { type: hasExternalEffects(mount) ? 'mountDetached' : 'mountDisabled', id: closing.id };
    return {
      facts: [{ mount: mounts.system, factVersion, fact: systemFacts.encode(fact) }],
      keys: 1,
      next: '',
    };
  }
  const ids = count === 0 ? [] : await listLeaseIds(leases, { prefix: closing.path, after, limit });
  const activeIds = ids.filter((id) => {
    const lease = readLease(leases, id);
    return lease?.mount === closing.id && !lease.isRevoking;
  });
  const revoked = logins.map((key) =>
    tokenFacts.encode({ type: 'tokenRevoked', id: key.slice(prefix.length), orphansChildren: false }),
  );
  return {
    facts: [
      ...revoked.map((fact) => ({ mount: clusterMounts.token, factVersion, fact })),
      ...buildLeaseRevocationFacts(runtime, mounts.lease, activeIds),
    ],
    keys: logins.length + activeIds.length,
    next: ids.length === limit ? (ids.at(-1) ?? '') : '',
  };
}

function hasExternalEffects(mount: MountEntry): boolean {
  return findEngine(mount)?.isSelfContained === false;
}

/**
 * Builds the facts that permanently remove unmounted engines. An engine is removed once its grace period has passed and
 * it has no leases.
 */
export async function buildFactsToPurgeDisabledMounts(
  runtime: StateReader,
  scope: Scope,
  now: number,
): Promise<CleanupBatch> {
  const system = runtime.state(scope.mounts.system);
  const keys = await system.keys({ prefix: recentlyDisabledMountPrefix, limit: keysPerExpirySweepMax });
  const expired = keys
    .map((key) => key.slice(recentlyDisabledMountPrefix.length))
    .filter((id) => now >= (findRecentlyDisabledMount(system, id)?.leftMs ?? 0) + disabledMountPurgeDelayMs)
    .filter((id) => countLeases(runtime.state(scope.mounts.lease), MountId(id)) === 0)
    .slice(0, mountsClosedPerSweepMax);
  const { factVersion } = runtime;
  return {
    facts: expired.map((id) => {
      const fact = systemFacts.encode({ type: 'mountDisabled', id });
      return { mount: scope.mounts.system, factVersion, fact };
    }),
    keys: expired.length,
  };
}

export function buildLeaseRevocationFacts(
  runtime: Pick<StateReader, 'factVersion'>,
  mount: MountId,
  ids: readonly string[],
): readonly FactRecord[] {
  if (ids.length === 0) return [];
  const fact = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids });
  return [{ mount, factVersion: runtime.factVersion, fact }];
}
