// Keeps containments across a restore. The restore's log entry has their blocks, which `withCarriedBlocks` enforces at
// once. The leader then writes them to the state, which restarts their scans.
import { decodeCarriedContainments } from '@lockstep/auth/token/containment/blocks';
import { readContainment, readItem } from '@lockstep/auth/token/containment/records';
import {
  type Containment,
  type ContainmentItem,
  carriedContainmentsCodec,
  containmentCodec,
} from '@lockstep/auth/token/facts.generated';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../request/batches.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { LogWriter, StateReader } from '../../request/runtime-interfaces.ts';
import { getTenantId } from '../../request/scope.ts';
import { isItemOpen } from './items.ts';
import { itemsCarriedMax, recordsPerBatchMax } from './limits.ts';
import { evidenceItemId } from './status.ts';
import { countRoom, findContainmentScope, getStore, listItems, scanContainments, toFactRecord } from './store.ts';
import type { Carryover } from '../../request/record-rules.ts';
import { LockstepError } from '@lockstep/contract/errors';

export type CarryoverRuntime = LogWriter & Pick<Runtime, 'carriedContainments'>;

export function carryContainments(runtime: CarryoverRuntime): Carryover {
  return async (restore, { needsShares }) => {
    const items = await saveItems(runtime);
    let saved: readonly Containment[] = [];
    const index = await restore(async () => {
      const { containments, carried } = await saveContainments(runtime);
      saved = containments;
      return { containments: carried };
    });
    if (needsShares || saved.length === 0) return index;
    // If this fails, the leader's scanner writes the containments back without their names and items.
    await writeContainmentsBack(runtime, saved)
      .then(() => writeItemsBack(runtime, items))
      .catch((error: unknown) => {
        if (!(error instanceof LockstepError)) throw error;
      });
    return index;
  };
}

/** Returns all containments, and their blocks as `Restore.containments`. That is not encrypted, so it has no names. */
async function saveContainments(
  runtime: CarryoverRuntime,
): Promise<{ readonly containments: readonly Containment[]; readonly carried: Uint8Array | undefined }> {
  const containments = [...(await listUnwrittenContainments(runtime))];
  for await (const containment of scanContainments(runtime)) containments.push(containment);
  const blocks = containments.map(({ key, principals, blockedMs, sparedUntilMs, kind }) => ({
    ...containmentCodec.initial,
    key,
    principals,
    blockedMs,
    sparedUntilMs,
    kind,
  }));
  return {
    containments,
    carried: blocks.length === 0 ? undefined : carriedContainmentsCodec.encode({ containments: blocks }),
  };
}

/** Returns the containments of the last restore that the state lacks. */
export async function listUnwrittenContainments(runtime: CarryoverRuntime): Promise<readonly Containment[]> {
  const carried = runtime.carriedContainments;
  return carried === undefined
    ? []
    : await filterYielding(decodeCarriedContainments(carried), (one) => isMissing(runtime, one));
}

/**
 * Records the containments that the state lacks. It omits their releases, because the restore has brought back the
 * passwords and secret IDs that were replaced before them.
 */
export async function writeContainmentsBack(runtime: LogWriter, containments: readonly Containment[]): Promise<void> {
  const missing = await filterYielding(containments, (one) => isMissing(runtime, one));
  await recordInBatches(runtime, missing, {
    countMax: recordsPerBatchMax,
    build: (part) => ({
      facts: part.flatMap((one) => {
        const scope = findContainmentScope(runtime, one);
        return scope ? [toFactRecord(runtime, { ...one, type: 'containmentStarted', tenant: getTenantId(scope) })] : [];
      }),
    }),
  });
}

/** Reports whether the state lacks a containment, its latest blocks or its name. */
export function isMissing(runtime: Pick<StateReader, 'state'>, { key, blockedMs, name }: Containment): boolean {
  const stored = readContainment(getStore(runtime), key);
  return stored === undefined || stored.blockedMs < blockedMs || (stored.name === '' && name !== '');
}

type SavedItems = ReadonlyMap<string, readonly ContainmentItem[]>;

/** Returns the items of the newest containments, by key. A scan cannot find them again, because a restore loses their uses. */
async function saveItems(runtime: StateReader): Promise<SavedItems> {
  const containments: Containment[] = [];
  for await (const containment of scanContainments(runtime)) containments.push(containment);
  const saved = new Map<string, readonly ContainmentItem[]>();
  let room = itemsCarriedMax;
  for (const containment of containments.toSorted((a, b) => b.blockedMs - a.blockedMs)) {
    if (room === 0) break;
    const items = (await listItems(runtime, containment)).filter(({ id }) => id !== evidenceItemId).slice(0, room);
    saved.set(containment.key, items);
    room -= items.length;
  }
  return saved;
}

/** Records the items that the state lacks, as open. The restore may have undone what an operator did about them. */
async function writeItemsBack(runtime: LogWriter, saved: SavedItems): Promise<void> {
  for (const [key, all] of saved) {
    const containment = readContainment(getStore(runtime), key);
    if (containment === undefined) continue;
    const lost = await filterYielding(all, ({ id, blockedMs, isCertain }) => {
      const stored = readItem(getStore(runtime), key, id);
      return stored === undefined || stored.blockedMs < blockedMs || (isCertain && !stored.isCertain);
    });
    const reopened = await mapYielding(lost.slice(0, countRoom(runtime, 'items', containment.tenant)), (one) => {
      const item = { ...one, dismissedMs: 0, dismissedBy: '', reason: '' };
      // The snapshot's older secret differs from the listed one, but does not replace it.
      return isItemOpen(runtime, item, 0) ? item : { ...item, revision: '' };
    });
    await recordInBatches(runtime, reopened, {
      countMax: recordsPerBatchMax,
      build: (items) => ({ facts: [toFactRecord(runtime, { type: 'containmentItemsStored', key, items })] }),
    });
  }
}
