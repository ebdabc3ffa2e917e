import type { ReadableState } from '@lockstep/contract/state';
import { buildVersionHistoryFact } from '@lockstep/engine-system/version-history';
import { version } from '../version.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from './transaction.ts';

/** Returns the fact that adds this build to the version history, unless it is already listed. */
export function buildVersionHistoryFacts(
  system: Pick<ReadableState, 'get'>,
  factVersion: number,
): readonly FactRecord[] {
  const fact = buildVersionHistoryFact(system, version);
  return fact === undefined || factVersion < 3 ? [] : [{ mount: rootNamespaceMounts.system, factVersion, fact }];
}
