// Keeps containments and retirements across a restore. The restore's log entry has their blocks, which `withCarriedBlocks`
// enforces at once. The leader then writes them to the state, which restarts their scans.
import { randomBytes } from 'node:crypto';
import { decodeCarried, listCarriedContainments } from '@lockstep/auth/token/containment/carried-blocks';
import { readContainment, readItem } from '@lockstep/auth/token/containment/records';
import {
  type Containment,
  type ContainmentItem,
  carriedContainmentsCodec,
  type PrincipalRetired,
} from '@lockstep/auth/token/facts.generated';
import { retirementRetentionDays } from '@lockstep/auth/token/limits';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../request/batches.ts';
import type { LogWriter, StateReader } from '../../request/runtime-interfaces.ts';
import { getTenantId } from '../../request/scope.ts';
import { type CarryoverRuntime, listRetirements, selectCarried, writeRetirementsBack } from './carried-retirements.ts';
import { isItemOpen } from './items.ts';
import { carriedRetirementBytesMax, itemsCarriedMax, recordsPerBatchMax } from './limits.ts';
import { omitNames } from './retire.ts';
import { evidenceItemId } from './status.ts';
import { countRoom, findContainmentScope, getStore, listItems, scanContainments, toFactRecord } from './store.ts';
import type { Carryover, RestoreContext } from '../../request/record-rules.ts';
import { LockstepError } from '@lockstep/contract/errors';

interface SavedBlocks {
  readonly containments: readonly Containment[];
  /** The retirements that do not fit in the log entry. */
  readonly overflow: readonly PrincipalRetired[];
  /** `Restore.containments`. */
  readonly carried: Uint8Array | undefined;
}

export function carryContainments(runtime: CarryoverRuntime): Carryover {
  return async (restore, context) => {
    const items = await saveItems(runtime);
    let saved: SavedBlocks = { containments: [], overflow: [], carried: undefined };
    const index = await restore(async () => {
      saved = await saveBlocks(runtime);
      return { containments: saved.carried };
    });
    for (const warning of [describeUnknownBlocks(context), await writeOverflowBack(runtime, saved, context)])
      if (warning !== undefined) context.warn(warning);
    if (context.needsShares || saved.containments.length === 0) return index;
    // If this fails, the leader's scanner writes the containments back without their names and items.
    await writeContainmentsBack(runtime, saved.containments)
      .then(() => writeItemsBack(runtime, items))
      .catch((error: unknown) => {
        if (!(error instanceof LockstepError)) throw error;
      });
    return index;
  };
}

async function saveBlocks(runtime: CarryoverRuntime): Promise<SavedBlocks> {
  const earlier = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  const containments = [...(await filterYielding(earlier?.containments ?? [], (one) => isMissing(runtime, one)))];
  for await (const containment of scanContainments(runtime)) containments.push(containment);
  const all = await listRetirements(runtime);
  const retirements = await selectCarried(all, carriedRetirementBytesMax);
  const selected = new Set(retirements);
  const blocks = { containments: containments.map(omitNames), retirements, id: randomBytes(16).toString('hex') };
  return {
    containments,
    overflow: await filterYielding(all, (one) => !selected.has(one)),
    carried: containments.length + retirements.length === 0 ? undefined : carriedContainmentsCodec.encode(blocks),
  };
}

/** Says what returns because this cluster has no record of its revocation. */
function describeUnknownBlocks({ isFromOtherCluster, ageMs }: RestoreContext): string | undefined {
  if (isFromOtherCluster)
    return 'the snapshot is from another cluster: the principals that it contained, the hosts that it removed and the services that it deleted or moved after the snapshot are back, with their credentials; repeat those commands';
  if (ageMs <= retirementRetentionDays * 86_400_000) return undefined;
  return `the snapshot's hosts that were removed more than ${retirementRetentionDays} days ago may log in again, as may the contained principals of namespaces that were deleted then; check lockstep host list, and repeat those commands`;
}

/** Records the retirements that the log entry lacks. Returns a warning unless the snapshot has them all. */
async function writeOverflowBack(
  runtime: LogWriter,
  { overflow }: SavedBlocks,
  { needsShares }: RestoreContext,
): Promise<string | undefined> {
  if (overflow.length === 0) return undefined;
  const loss = `the restore could not keep the oldest ${overflow.length} revocations of hosts and services; check lockstep host list, and repeat those that followed the snapshot`;
  if (needsShares) return loss;
  try {
    const missing = await writeRetirementsBack(runtime, overflow);
    await writeContainmentsBack(
      runtime,
      missing.flatMap(({ containment }) => containment ?? []),
    );
    if (missing.length === 0) return undefined;
    return `the oldest ${missing.length} revocations of hosts and services did not apply during the restore, and apply again now; check the audit log for that period`;
  } catch (error) {
    if (error instanceof LockstepError) return loss;
    throw error;
  }
}

/** Returns the containments of the last restore that the state lacks. */
export async function listUnwrittenContainments(runtime: CarryoverRuntime): Promise<readonly Containment[]> {
  const carried = runtime.carriedContainments;
  return carried === undefined
    ? []
    : await filterYielding(listCarriedContainments(decodeCarried(carried)), (one) => isMissing(runtime, one));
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
