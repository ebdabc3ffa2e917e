import { tokensByAuthMountPrefix } from '@lockstep/auth/token/keys';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import { type MountRecord, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { listLeaseIds, readLease } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { keysPerExpirySweepMax } from '../../../limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { buildLeaseRevocationFacts, type CleanupBatch } from './sweep-dependents.ts';
import type { Scope } from '../../../request/scope.ts';
import { fitBatch } from '../../../background/batches.ts';

type Step = CleanupBatch & { readonly next: string };

/**
 * Builds the next batch of cleanup facts for a mount that moved to a new path. The facts revoke the tokens and leases
 * issued under the old path. The last batch marks the move as complete.
 *
 * @param cursor - The previous batch's `next`: the ID of its move, followed by the storage key at which it stopped.
 */
export async function sweepRemountedLeases(runtime: StateReader, scope: Scope, cursor: string): Promise<Step> {
  const moved = readMountTable(runtime.state(scope.mounts.system)).all.find((mount) => mount.isMoving);
  if (moved === undefined) return { facts: [], keys: 0, next: '' };
  // Another move may have started since the previous batch.
  const after = cursor.startsWith(moved.migration) ? cursor.slice(moved.migration.length) : '';
  const sweep = after.startsWith(leasePrefix) ? sweepOldPathLeases : sweepOldPathTokens;
  const step = await fitBatch(keysPerExpirySweepMax, (limit) => sweep(runtime, moved, after, limit));
  return { ...step, next: step.next === '' ? '' : moved.migration + step.next };
}

async function sweepOldPathTokens(
  runtime: StateReader,
  moved: MountRecord,
  after: string,
  limit: number,
): Promise<Step> {
  const tokens = runtime.state(clusterMounts.token);
  const prefix = tokensByAuthMountPrefix(moved.id);
  const from = after.startsWith(prefix) ? `${after}\0` : prefix;
  const keys = await tokens.keys({ prefix, from, limit });
  const ids = keys
    .map((key) => key.slice(prefix.length))
    .filter((id) => readTokenRecord(tokens, id)?.path.startsWith(moved.movedFrom) === true);
  const { factVersion } = runtime;
  return {
    facts: ids.map((id) => ({
      mount: clusterMounts.token,
      factVersion,
      fact: tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false }),
    })),
    keys: keys.length,
    next: keys.length < limit ? leasePrefix : (keys.at(-1) ?? ''),
  };
}

async function sweepOldPathLeases(
  runtime: StateReader,
  moved: MountRecord,
  after: string,
  limit: number,
): Promise<Step> {
  const mounts = getSiblingMounts(moved.id);
  const leases = runtime.state(mounts.lease);
  const cursor = after.slice(leasePrefix.length);
  const ids = await listLeaseIds(leases, { prefix: moved.movedFrom, after: cursor, limit });
  const activeIds = ids.filter((id) => {
    const lease = readLease(leases, id);
    return lease?.mount === moved.id && !lease.isRevoking;
  });
  const isLast = ids.length < limit;
  const settled: SystemFact = { type: 'remountCompleted', id: moved.id };
  const done = { mount: mounts.system, factVersion: runtime.factVersion, fact: systemFacts.encode(settled) };
  return {
    facts: [...buildLeaseRevocationFacts(runtime, mounts.lease, activeIds), ...(isLast ? [done] : [])],
    keys: ids.length + 1,
    next: isLast ? '' : leasePrefix + (ids.at(-1) ?? ''),
  };
}
