// Keeps containments and retirements across a restore. The restore's log entry has their blocks, which
// `withCarriedBlocks` enforces at once. The leader then writes them to the state, which restarts their scans.
import { randomBytes } from 'node:crypto';
import { decodeCarried } from '@lockstep/auth/token/containment/carried-blocks';
import { readContainment } from '@lockstep/auth/token/containment/records';
import {
  type Containment,
  carriedContainmentsCodec,
  type PrincipalRetired,
} from '@lockstep/auth/token/facts.generated';
import { retirementRetentionDays } from '@lockstep/auth/token/limits';
import { filterYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../../background/batches.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import {
  type CarryoverRuntime,
  RetirementCollector,
  selectCarriedRetirements,
  writeRetirementsBack,
} from './carried-retirements.ts';
import { recordsPerBatchMax } from './limits.ts';
import { selectCarried } from './room.ts';
import { omitNames } from './retire.ts';
import { findContainmentScope, getStore, scanContainments, toFactRecord } from './store.ts';
import type { Carryover, RestoreContext } from '../../../request/record-rules.ts';
import { LockstepError } from '@lockstep/contract/errors';

export function carryContainments(runtime: CarryoverRuntime): Carryover {
  return async (restore, context) => {
    const { restoredIndex } = runtime;
    const collector = new RetirementCollector(runtime);
    // Writes continue during this read.
    await collector.collect();
    let containments: readonly Containment[] = [];
    let carried = new Set<Containment>();
    let omittedRetirements: readonly PrincipalRetired[] = [];
    let retirementsAtRisk = 0;
    const index = await restore(async () => {
      if (runtime.restoredIndex !== restoredIndex)
        throw new LockstepError('unavailable', 'another restore has just finished; nothing was restored, try again');
      const all = await collector.collect();
      const ofDeletedNamespaces = await filterYielding(all, (one) => one.containment !== undefined);
      containments = (await listContainments(runtime)).concat(
        ofDeletedNamespaces.flatMap((one) => one.containment ?? []),
      );
      carried = new Set(await selectCarried(containments, context.savedMs));
      const atRisk = containments.filter((one) => !carried.has(one) && one.blockedMs >= context.savedMs);
      requireForce(context, atRisk.length, 'containments', 'lockstep contain status');
      const retirements = await filterYielding(all, (one) => one.containment === undefined);
      const selected = await selectCarriedRetirements(retirements, context.savedMs);
      omittedRetirements = await filterYielding(retirements, (one) => !selected.has(one));
      retirementsAtRisk = (await filterYielding(omittedRetirements, (one) => one.retiredMs >= context.savedMs)).length;
      requireForce(
        context,
        retirementsAtRisk,
        'removals of hosts and services',
        'lockstep host list and lockstep service list',
      );
      return { containments: encodeCarried([...carried], [...selected]) };
    });
    const warning = describeUnknownBlocks(context);
    if (warning !== undefined) context.warn(warning);
    const omitted = await filterYielding(
      containments,
      (one) => !carried.has(one) && (context.needsShares || isMissing(runtime, one)),
    );
    if (omitted.length > 0)
      context.warn(
        `the restore had no room for ${omitted.length} old containments; check the audit log, and repeat those that followed the snapshot`,
      );
    if (retirementsAtRisk > 0)
      context.warn(
        `the restore had no room for ${retirementsAtRisk} removals of hosts and services, whose credentials may work again; check the audit log, and repeat the removals that followed the snapshot`,
      );
    if (context.needsShares) return index;
    try {
      await writeContainmentsBack(runtime, containments);
      await writeRetirementsBack(runtime, omittedRetirements);
    } catch (error) {
      // The leader's scanners write back what the log entry has.
      if (!(error instanceof LockstepError)) throw error;
    }
    return index;
  };
}

/** Refuses a restore whose log entry omits `count` records that followed the snapshot, unless it is forced. */
function requireForce({ isForced }: RestoreContext, count: number, records: string, command: string): void {
  if (count === 0 || isForced) return;
  throw new LockstepError(
    'failed-precondition',
    `${count} of the ${records} that followed the snapshot do not fit in the restore's log entry, ` +
      'and are lost if the leader stops; nothing was restored. ' +
      `Use a newer snapshot, or restore with --force, and then check ${command} against the audit log`,
  );
}

async function listContainments(runtime: CarryoverRuntime): Promise<readonly Containment[]> {
  const earlier = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  const isUnwritten = (one: Containment): boolean =>
    isMissing(runtime, one) && findContainmentScope(runtime, one) !== undefined;
  const containments = [...(await filterYielding(earlier?.containments ?? [], isUnwritten))];
  for await (const containment of scanContainments(runtime)) containments.push(containment);
  return containments;
}

/** Returns `Restore.containments`. */
function encodeCarried(
  containments: readonly Containment[],
  retirements: readonly PrincipalRetired[],
): Uint8Array | undefined {
  if (containments.length + retirements.length === 0) return undefined;
  const id = randomBytes(16).toString('hex');
  return carriedContainmentsCodec.encode({ containments: containments.map(omitNames), retirements, id });
}

/** Says what returns because this cluster has no record of its revocation. */
function describeUnknownBlocks({ isFromOtherCluster, ageMs }: RestoreContext): string | undefined {
  if (isFromOtherCluster)
    return (
      'the snapshot is from another cluster: the principals that it contained, ' +
      'the hosts that it removed and the services that it deleted or moved after the snapshot are back, ' +
      'with their credentials; repeat those commands'
    );
  if (ageMs <= retirementRetentionDays * 86_400_000) return undefined;
  return (
    `the snapshot's hosts that were removed more than ${retirementRetentionDays} days ago may log in again, ` +
    'as may the contained principals of namespaces that were deleted then; ' +
    'check lockstep host list, and repeat those commands'
  );
}

/** Returns the containments of the last restore that the state lacks. */
export async function listUnwrittenContainments(runtime: CarryoverRuntime): Promise<readonly Containment[]> {
  const carried = runtime.carriedContainments;
  return carried === undefined
    ? []
    : await filterYielding(decodeCarried(carried).containments, (one) => isMissing(runtime, one));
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
      facts: part
        .filter((one) => findContainmentScope(runtime, one) !== undefined)
        .map((one) => toFactRecord(runtime, { ...one, type: 'containmentStarted' })),
    }),
  });
}

/** Reports whether the state lacks a containment, its latest blocks or its name. */
export function isMissing(runtime: Pick<StateReader, 'state'>, { key, blockedMs, name }: Containment): boolean {
  const stored = readContainment(getStore(runtime), key);
  return stored === undefined || stored.blockedMs < blockedMs || (stored.name === '' && name !== '');
}
