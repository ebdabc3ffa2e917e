import type { ReadableState } from '@lockstep/contract/state';
import { buildVersionHistoryFact } from '@lockstep/engine-system/version-history';
import { version } from '../version.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from './transaction.ts';

/**
 * Returns a fact that records this Lockstep version in the cluster's version history, or none if it is already there.
 */
export function buildVersionHistoryFacts(
  system: Pick<ReadableState, 'get'>,
  factVersion: number,
): readonly FactRecord[] {
  const fact = buildVersionHistoryFact(system, version);
  return fact === undefined ? [] : [{ mount: rootNamespaceMounts.system, factVersion, fact }];
}
