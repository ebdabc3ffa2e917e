import { LockstepError } from '@lockstep/contract/errors';
import { oldestFactVersion } from '@lockstep/contract/fact-version';
import type { ReadableState } from '@lockstep/contract/state';
import { readStoredFactVersion } from '@lockstep/engine-system/fact-version';
import type { FactRecord } from './transaction.ts';

/** Thrown for data below `oldestFactVersion`. The node stops, with its data intact. */
export class OutdatedDataError extends LockstepError {
  /** @param detail - Names the data and its version. */
  constructor(detail: string) {
    super(
      'failed-precondition',
      `${detail}, but this build reads only ${oldestFactVersion} and later; nothing was changed: use the build that wrote the data, or start a new cluster in empty directories`,
    );
  }
}

/** Throws `OutdatedDataError` if the system mount of a bootstrapped cluster is below `oldestFactVersion`. */
export function rejectOutdatedState(system: Pick<ReadableState, 'get'>): void {
  const factVersion = readStoredFactVersion(system) ?? 1;
  if (factVersion < oldestFactVersion) throw new OutdatedDataError(`the cluster uses fact version ${factVersion}`);
}

/**
 * Throws `OutdatedDataError` for a fact below `oldestFactVersion`, which other nodes may have applied by older rules. Such
 * a fact can follow the end of an upgrade in the log, if its request was in flight.
 */
export function rejectOutdatedFact({ mount, factVersion }: FactRecord): void {
  if (factVersion >= oldestFactVersion) return;
  throw new OutdatedDataError(`a log entry for mount ${mount} uses fact version ${factVersion}`);
}
