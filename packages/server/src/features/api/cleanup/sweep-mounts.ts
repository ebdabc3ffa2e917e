import { MountId } from '@lockstep/contract/ids';
import { internalMountId } from '@lockstep/storage/mounts';
import { mountPendingDeletionPrefix, recentlyDisabledMountPrefix } from '@lockstep/engine-system/keys';
import { declaredValuesKey } from '@lockstep/engine-system/declared-values';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { type CleanupBatch, buildFactsToPurgeDisabledMounts, sweepMountsBeingDisabled } from './sweep-dependents.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { type HostFact, hostFacts } from '../../../apply/facts.generated.ts';
import type { Scope } from '../../../request/scope.ts';
import type { TransactionExpectation, FactRecord } from '../../../apply/transaction.ts';
import { keysPerExpirySweepMax } from '../../../limits.ts';
import { sweepRemountedLeases } from './sweep-moved.ts';
import type { TokenCleanupCursor } from './sweep-token-dependents.ts';
import { getJobRunTime, jobRetryStoragePrefix, jobRunTimeStoragePrefix } from '@lockstep/storage/schedule-index';
import type { RecordReader } from '../../../request/record-rules.ts';
import { fitBatch } from '../../../background/batches.ts';

/** Maximum disabled mounts purged per cleanup round. */
const mountsPurgedPerCleanupMax = 1;

/** A batch of cleanup facts for one transaction, and their preconditions. */
export interface ConditionalBatch extends CleanupBatch {
  readonly expects: readonly TransactionExpectation[];
  /** Called once the batch is applied, or if it has no facts. */
  readonly passed?: () => void;
}

/** Builds the next cleanup batches for the mounts of a namespace that were disabled or moved. */
export async function buildMountCleanupBatches(
  runtime: StateReader,
  scope: Scope,
  { cursor, now }: { readonly cursor: Pick<SweepCursor, 'closing' | 'moved'>; readonly now: number },
): Promise<readonly ConditionalBatch[]> {
  const closing = await sweepMountsBeingDisabled(runtime, scope, cursor.closing);
  const moved = await sweepRemountedLeases(runtime, scope, cursor.moved.get(scope.id) ?? '');
  const advance = (): void => {
    if (moved.next === '') cursor.moved.delete(scope.id);
    else cursor.moved.set(scope.id, moved.next);
  };
  return [
    { ...closing, expects: [] },
    { ...moved, expects: [], passed: advance },
    { ...(await buildFactsToPurgeDisabledMounts(runtime, scope, now)), expects: [] },
    await fitBatch(keysPerExpirySweepMax, (limit) => sweepDisabledMount(runtime, scope, limit)),
  ];
}

/** Reports whether a namespace has a mount that is closing or moving, or whose data is not yet deleted. */
export async function hasMountCleanupWork(runtime: StateReader, scope: Scope): Promise<boolean> {
  const system = runtime.state(scope.mounts.system);
  if (readMountTable(system).all.some(({ isClosing, isMoving }) => isClosing || isMoving)) return true;
  // A mount passes through these states in this order, so a concurrent step cannot hide it.
  for (const prefix of [recentlyDisabledMountPrefix, mountPendingDeletionPrefix])
    if ((await system.keys({ prefix, limit: 1 })).length > 0) return true;
  return false;
}

/** Builds the facts that delete the next batch of jobs, declared values or keys of the first disabled mount. */
async function sweepDisabledMount(runtime: StateReader, scope: Scope, limit: number): Promise<ConditionalBatch> {
  const system = runtime.state(scope.mounts.system);
  const [first] = await system.keys({ prefix: mountPendingDeletionPrefix, limit: mountsPurgedPerCleanupMax });
  if (first === undefined) return { facts: [], expects: [], keys: 0 };
  const mount = first.slice(mountPendingDeletionPrefix.length);
  const jobs = await buildJobCancellationFacts(runtime, `${mount}/`, limit);
  if (jobs.length > 0) return { facts: jobs, expects: [], keys: jobs.length };
  const prefix = declaredValuesKey(mount, '');
  const paths = (await system.keys({ prefix, limit })).map((key) => key.slice(prefix.length));
  if (paths.length > 0) {
    const fact = systemFacts.encode({ type: 'declaredValuesDeleted', mount, paths });
    return {
      facts: [{ mount: scope.mounts.system, factVersion: runtime.factVersion, fact }],
      expects: [],
      keys: paths.length,
    };
  }
  const keys = await runtime.state(MountId(mount)).keys({ prefix: '', limit });
  const dropped: readonly HostFact[] = keys.length === 0 ? [] : [{ type: 'keysDropped', mount, keys }];
  const isLast = keys.length < limit;
  const purged: readonly HostFact[] = isLast ? [{ type: 'mountPurged', mount }] : [];
  const facts = [...dropped, ...purged].map((fact) => toHostFactRecord(runtime, fact));
  return { facts, expects: [], keys: keys.length + purged.length };
}

/** Builds the facts that remove the jobs whose `MOUNT/KEY` starts with `jobPrefix`, and their retry records. */
export async function buildJobCancellationFacts(
  runtime: RecordReader,
  jobPrefix: string,
  limit: number,
): Promise<readonly FactRecord[]> {
  const state = runtime.state(internalMountId);
  const facts: FactRecord[] = [];
  for (const prefix of [jobRunTimeStoragePrefix, jobRetryStoragePrefix]) {
    for (const entry of await state.keys({ prefix: prefix + jobPrefix, limit })) {
      const slash = entry.indexOf('/', prefix.length);
      const job = { mount: entry.slice(prefix.length, slash), key: entry.slice(slash + 1) };
      facts.push(toHostFactRecord(runtime, { type: 'jobCompleted', ...job, atMs: getJobRunTime(state, job) ?? 0 }));
    }
  }
  return facts;
}

export function toHostFactRecord(runtime: Pick<StateReader, 'factVersion'>, fact: HostFact): FactRecord {
  return { mount: internalMountId, factVersion: runtime.factVersion, fact: hostFacts.encode(fact) };
}

/**
 * Positions at which the next cleanup round resumes its scans. They are held only in memory, so the scans restart after
 * a leader change or a snapshot restore.
 */
export interface SweepCursor {
  restoredIndex: number;
  /** The scans have skipped the tokens that were created before this time. */
  createdFromMs: number;
  /** Position in the token expiry index. Resuming here avoids RocksDB's slow iteration over deleted keys. */
  expired: string;
  /** Position in the scan of all tokens. */
  allTokens: string;
  /** Position in the scan of expired and revoked tokens that have dependents. */
  dependents: TokenCleanupCursor | undefined;
  /** Maps the id of each mount that is being disabled to the position reached in scanning its leases. */
  closing: Map<string, string>;
  /** Position in the scan of a moved mount's old tokens and leases, by namespace id. */
  moved: Map<string, string>;
  /** Position in the index of namespaces that have cleanup work. */
  namespaces: string;
}
