// Limits the blocks of containments. Blocks count toward the limits of the containment's top-level namespace, so no
// tenant can use an operator's room. When half of the room is used, the leader *archives* the containments that were
// released over 32 days ago, and their blocks no longer count.
import { counterKey, readContainmentCounter } from '@lockstep/auth/token/containment/records';
import { retirementRetentionDays } from '@lockstep/auth/token/limits';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { rootNamespace } from '@lockstep/contract/ids';
import { expectBelow } from '@lockstep/contract/read-set';
import { internalMountId } from '@lockstep/storage/mounts';
import { listTimeGaps, sumTimeGaps } from '../../../apply/cluster-time.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { containmentLimits } from './limits.ts';
import { countRoom, getStore, scanContainments, toFactRecord } from './store.ts';

/**
 * Room that only a root token can use, so that a thief with `sudo` in the root namespace cannot prevent a containment.
 */
const blocksReservedForRootTokens = 1_000;

/** @throws {LockstepError} `failed-precondition` unless the caller may add `count` blocks for a tenant. */
export function requireRoomForBlocks(runtime: Runtime, call: Call, tenant: string, count: number): void {
  if (count === 0) return;
  const isRoot = tenant === rootNamespace;
  const reserved = isRoot && call.caller?.isRoot !== true ? blocksReservedForRootTokens : 0;
  const left = countRoom(runtime, 'blocks', tenant) - reserved - count;
  if (left < 0)
    throw new LockstepError(
      'failed-precondition',
      `a cluster has at most ${containmentLimits.blocks.cluster} blocks, ` +
        `and a tenant ${containmentLimits.blocks.tenant}; ` +
        `use a ${isRoot ? 'root token' : 'token of the root namespace'}, ` +
        'or disable the entity and revoke its tokens',
    );
  // Concurrent requests must not exceed the limit.
  const counter = `blocks/${isRoot ? tenant : '*'}` as const;
  expectBelow(call.state, counterKey(counter), readContainmentCounter(call.state, counter) + left + 1);
}

/** Archives the containments that were released 32 days ago, if their tenant is short of room. */
export async function archiveContainments(runtime: Runtime): Promise<void> {
  if (readContainmentCounter(getStore(runtime), 'released') === 0) return;
  const { restoredIndex } = runtime;
  const nowMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
  const stableMs = nowMs - sumTimeGaps(listTimeGaps(runtime.state(internalMountId), nowMs));
  for await (const containment of scanContainments(runtime)) {
    const { key, tenant, release, isArchived } = containment;
    if (isArchived || release === undefined || stableMs < release.releasedMs + retirementRetentionDays * 86_400_000)
      continue;
    if (!isShortOfRoom(runtime, tenant) || runtime.restoredIndex !== restoredIndex) continue;
    await runtime.recordFacts({
      facts: [toFactRecord(runtime, { type: 'containmentArchived', key })],
      expects: [],
    });
  }
}

function isShortOfRoom(runtime: Runtime, tenant: string): boolean {
  const limit = tenant === rootNamespace ? 'cluster' : 'tenant';
  return countRoom(runtime, 'blocks', tenant) < containmentLimits.blocks[limit] / 2;
}
