// Keeps retirements across a restore, for carryover.ts.
import { decodeCarried, hasUnwrittenRetirements } from '@lockstep/auth/token/containment/carried-blocks';
import {
  isNewRetirement,
  parseRetirementKey,
  readRetirement,
  retirementExpiryPrefix,
} from '@lockstep/auth/token/containment/retirements';
import { type PrincipalRetired, principalRetiredCodec } from '@lockstep/auth/token/facts.generated';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../request/batches.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { LogWriter } from '../../request/runtime-interfaces.ts';
import { recordsPerBatchMax } from './limits.ts';
import { getStore, toFactRecord } from './store.ts';

export type CarryoverRuntime = LogWriter & Pick<Runtime, 'carriedContainments'>;

/** Returns all retirements in the order of their expiry, and then those of the last restore that the state lacks. */
export async function listRetirements(runtime: CarryoverRuntime): Promise<readonly PrincipalRetired[]> {
  const store = getStore(runtime);
  const all = new Map<string, PrincipalRetired>();
  for await (const key of scanKeys(store, retirementExpiryPrefix)) {
    const stored = readRetirement(store, parseRetirementKey(key).principal);
    if (stored !== undefined) all.set(stored.principal, stored);
  }
  const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  if (carried !== undefined && hasUnwrittenRetirements(store, carried))
    for (const one of await selectMissing(runtime, carried.retirements)) all.set(one.principal, one);
  return [...all.values()];
}

/** Selects the last retirements of each tenant, up to `bytesMax` in all. Tenants that need more than remains get equal shares. */
export async function selectCarried(
  all: readonly PrincipalRetired[],
  bytesMax: number,
): Promise<readonly PrincipalRetired[]> {
  const tenants = [...Map.groupBy(all, ({ tenant }) => tenant).values()].sort((a, b) => a.length - b.length);
  const selected: PrincipalRetired[] = [];
  let bytes = 0;
  for (const [at, own] of tenants.entries()) {
    const endBytes = bytes + (bytesMax - bytes) / (tenants.length - at);
    await mapYielding(own.reverse(), (one) => {
      const nextBytes = bytes + principalRetiredCodec.encode(one).length;
      if (nextBytes > endBytes) return;
      bytes = nextBytes;
      selected.push(one);
    });
  }
  return selected;
}

/** Records the retirements that the state lacks, which starts their scans. Returns those. */
export async function writeRetirementsBack(
  runtime: LogWriter,
  all: readonly PrincipalRetired[],
): Promise<readonly PrincipalRetired[]> {
  const missing = await selectMissing(runtime, all);
  await recordInBatches(runtime, missing, {
    countMax: recordsPerBatchMax,
    build: (part) => ({ facts: part.map((one) => toFactRecord(runtime, { ...one, type: 'principalRetired' })) }),
  });
  return missing;
}

/** Copies the retirements of the last restore's log entry to the state, once. */
export async function writeCarriedRetirements(runtime: CarryoverRuntime): Promise<void> {
  const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  if (carried === undefined || !hasUnwrittenRetirements(getStore(runtime), carried)) return;
  await writeRetirementsBack(runtime, carried.retirements);
  await runtime.recordFacts({
    facts: [toFactRecord(runtime, { type: 'retirementsRestored', id: carried.id })],
    expects: [],
  });
}

function selectMissing(runtime: LogWriter, all: readonly PrincipalRetired[]): Promise<readonly PrincipalRetired[]> {
  return filterYielding(all, (one) => isNewRetirement(getStore(runtime), one));
}
