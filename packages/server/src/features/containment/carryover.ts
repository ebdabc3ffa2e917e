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
import { provenanceFactVersion } from '@lockstep/contract/provenance';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../request/batches.ts';
import type { Host } from '../../request/host.ts';
import type { LogWriter, StateReader } from '../../request/host-interfaces.ts';
import { getTenantId } from '../../request/scope.ts';
import { isItemOpen } from './items.ts';
import { itemsCarriedMax, recordsPerBatchMax } from './limits.ts';
import { evidenceItemId } from './status.ts';
import { countRoom, findContainmentScope, getStore, listItems, scanContainments, toFactRecord } from './store.ts';

export type CarryoverHost = LogWriter & Pick<Host, 'carriedContainments'>;

/** Returns all containments, and their blocks as `Restore.containments`. That is not encrypted, so it has no names. */
export async function saveContainments(
  host: CarryoverHost,
): Promise<{ readonly containments: readonly Containment[]; readonly carried: Uint8Array | undefined }> {
  const containments = [...(await listUnwrittenContainments(host))];
  for await (const containment of scanContainments(host)) containments.push(containment);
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
export async function listUnwrittenContainments(host: CarryoverHost): Promise<readonly Containment[]> {
  const carried = host.carriedContainments;
  return carried === undefined
    ? []
    : await filterYielding(decodeCarriedContainments(carried), (one) => isMissing(host, one));
}

/**
 * Records the containments that the state lacks. It omits their releases, because the restore has brought back the
 * passwords and secret IDs that were replaced before them. Does nothing until the state's upgrade is finished.
 */
export async function writeContainmentsBack(host: LogWriter, containments: readonly Containment[]): Promise<void> {
  if (host.factVersion < provenanceFactVersion) return;
  const missing = await filterYielding(containments, (one) => isMissing(host, one));
  await recordInBatches(host, missing, {
    countMax: recordsPerBatchMax,
    build: (part) => ({
      facts: part.flatMap((one) => {
        const scope = findContainmentScope(host, one);
        return scope ? [toFactRecord(host, { ...one, type: 'containmentStarted', tenant: getTenantId(scope) })] : [];
      }),
    }),
  });
}

/** Reports whether the state lacks a containment, its latest blocks or its name. */
export function isMissing(host: Pick<StateReader, 'state'>, { key, blockedMs, name }: Containment): boolean {
  const stored = readContainment(getStore(host), key);
  return stored === undefined || stored.blockedMs < blockedMs || (stored.name === '' && name !== '');
}

type SavedItems = ReadonlyMap<string, readonly ContainmentItem[]>;

/** Returns the items of the newest containments, by key. A scan cannot find them again, because a restore loses their uses. */
export async function saveItems(host: StateReader): Promise<SavedItems> {
  const containments: Containment[] = [];
  for await (const containment of scanContainments(host)) containments.push(containment);
  const saved = new Map<string, readonly ContainmentItem[]>();
  let room = itemsCarriedMax;
  for (const containment of containments.toSorted((a, b) => b.blockedMs - a.blockedMs)) {
    if (room === 0) break;
    const items = (await listItems(host, containment)).filter(({ id }) => id !== evidenceItemId).slice(0, room);
    saved.set(containment.key, items);
    room -= items.length;
  }
  return saved;
}

/** Records the items that the state lacks, as open. The restore may have undone what an operator did about them. */
export async function writeItemsBack(host: LogWriter, saved: SavedItems): Promise<void> {
  for (const [key, all] of saved) {
    const containment = readContainment(getStore(host), key);
    if (containment === undefined) continue;
    const lost = await filterYielding(all, ({ id, blockedMs, isCertain }) => {
      const stored = readItem(getStore(host), key, id);
      return stored === undefined || stored.blockedMs < blockedMs || (isCertain && !stored.isCertain);
    });
    const reopened = await mapYielding(lost.slice(0, countRoom(host, 'items', containment.tenant)), (one) => {
      const item = { ...one, dismissedMs: 0, dismissedBy: '', reason: '' };
      // The snapshot's older secret differs from the listed one, but does not replace it.
      return isItemOpen(host, item, 0) ? item : { ...item, revision: '' };
    });
    await recordInBatches(host, reopened, {
      countMax: recordsPerBatchMax,
      build: (items) => ({ facts: [toFactRecord(host, { type: 'containmentItemsStored', key, items })] }),
    });
  }
}
