import type { ReadableState } from '@lockstep/contract/state';
import { versionLedFact } from '@lockstep/engine-system/version-history';
import { version } from '../version.ts';
import { rootMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from './transaction.ts';

/** That this build leads, where the system's state doesn't know it yet. */
export function versionLed(system: Pick<ReadableState, 'get'>, factVersion: number): readonly FactRecord[] {
  const fact = versionLedFact(system, version);
  return fact === undefined || factVersion < 3 ? [] : [{ mount: rootMounts.system, factVersion, fact }];
}
