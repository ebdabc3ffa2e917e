import { LockstepError } from '@lockstep/contract/errors';
import { oldestFactVersion, oldestSupportedBuild } from '@lockstep/contract/fact-version';
import type { MountId } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import { readStoredFactVersion } from '@lockstep/engine-system/fact-version';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from './transaction.ts';

/** Thrown if the state or the log is below `oldestFactVersion`. The node stops, with its data intact. */
export class OutdatedDataError extends LockstepError {
  constructor(subject: string, factVersion: number) {
    super(
      'failed-precondition',
      `${subject} uses fact version ${factVersion}, but this build needs at least ${oldestFactVersion}. nothing is lost: start this node with build ${oldestSupportedBuild}, run lockstep upgrade finish, and then install this build again`,
    );
  }
}

/** Throws `OutdatedDataError` if the system mount of a bootstrapped cluster is below `oldestFactVersion`. */
export function rejectOutdatedState(system: Pick<ReadableState, 'get'>): void {
  const factVersion = readStoredFactVersion(system) ?? 1;
  if (factVersion < oldestFactVersion) throw new OutdatedDataError('the cluster', factVersion);
}

/**
 * A node of the oldest supported build labels a fact with version 1 until it has applied the bootstrap entry, for example
 * when it publishes its audit hashes. These mounts apply a fact in the same way at every version, so they accept that label.
 */
const mountsWrittenBeforeBootstrap: readonly MountId[] = [
  clusterMounts.audit,
  clusterMounts.system,
  clusterMounts.token,
];

/**
 * Throws `OutdatedDataError` for a fact below `oldestFactVersion`, which other nodes may have applied by older rules. Such
 * a fact can follow the end of an upgrade in the log, if its request was in flight.
 */
export function rejectOutdatedFact({ mount, factVersion }: FactRecord): void {
  if (factVersion >= oldestFactVersion) return;
  if (factVersion === 1 && mountsWrittenBeforeBootstrap.includes(mount)) return;
  throw new OutdatedDataError(`a log entry for mount ${mount}`, factVersion);
}
