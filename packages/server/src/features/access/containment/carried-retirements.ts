// Keeps retirements across a restore, for carryover.ts.
import { rootNamespace } from '@lockstep/contract/ids';
import { decodeCarried, hasUnwrittenRetirements } from '@lockstep/auth/token/containment/carried-blocks';
import {
  isNewRetirement,
  parseRetirementKey,
  readRetirement,
  retirementExpiryPrefix,
} from '@lockstep/auth/token/containment/retirements';
import {
  type CarriedContainments,
  type PrincipalRetired,
  principalRetiredCodec,
} from '@lockstep/auth/token/facts.generated';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../../background/batches.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { carriedRetirementBytesMax, recordsPerBatchMax } from './limits.ts';
import { toRetirement } from './retire.ts';
import { findContainmentScope, getStore, toFactRecord } from './store.ts';

export type CarryoverRuntime = LogWriter & Pick<Runtime, 'carriedContainments'>;

/** Collects the retirements that a restore must keep. */
export class RetirementCollector {
  readonly #runtime: CarryoverRuntime;
  readonly #byPrincipal = new Map<string, PrincipalRetired>();
  readonly #seenKeys = new Set<string>();

  constructor(runtime: CarryoverRuntime) {
    this.#runtime = runtime;
    const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
    if (carried === undefined || !hasUnwrittenRetirements(getStore(runtime), carried)) return;
    for (const one of listCarried(runtime, carried)) this.#byPrincipal.set(one.principal, one);
  }

  /** Returns all retirements. It reads only the keys of those that an earlier call has returned. */
  async collect(): Promise<readonly PrincipalRetired[]> {
    const store = getStore(this.#runtime);
    const all = this.#byPrincipal;
    for await (const key of scanKeys(store, retirementExpiryPrefix)) {
      if (this.#seenKeys.has(key)) continue;
      this.#seenKeys.add(key);
      const stored = readRetirement(store, parseRetirementKey(key).principal);
      if (stored !== undefined && stored.retiredMs >= (all.get(stored.principal)?.retiredMs ?? 0))
        all.set(stored.principal, stored);
    }
    return [...all.values()];
  }
}

/**
 * Selects the retirements for a restore's log entry. Those since the snapshot's log time, `savedMs`, come first,
 * starting with the root namespace and the tenants that have the fewest.
 * Earlier ones use the remaining room, because the snapshot lacks any that a failback has repeated since.
 */
export async function selectCarriedRetirements(
  all: readonly PrincipalRetired[],
  savedMs: number,
): Promise<ReadonlySet<PrincipalRetired>> {
  const laterByTenant = new Map<string, PrincipalRetired[]>();
  const earlier = await filterYielding(all, (one) => {
    if (one.retiredMs < savedMs) return true;
    const later = laterByTenant.get(one.tenant) ?? [];
    later.push(one);
    laterByTenant.set(one.tenant, later);
    return false;
  });
  const weigh = (own: readonly PrincipalRetired[]): number => (own[0]?.tenant === rootNamespace ? 0 : own.length);
  const groups = [...laterByTenant.values()].sort((a, b) => weigh(a) - weigh(b));
  let room = carriedRetirementBytesMax;
  const fits = (one: PrincipalRetired): boolean => {
    // Each also has a tag and a length.
    if (room >= 0) room -= principalRetiredCodec.encode(one).length + 3;
    return room >= 0;
  };
  return new Set(await filterYielding(groups.flat().concat(earlier.toReversed()), fits));
}

/** Records the retirements that the state lacks, which starts their scans. */
export async function writeRetirementsBack(runtime: LogWriter, all: readonly PrincipalRetired[]): Promise<void> {
  const missing = await filterYielding(all, (one) => isNewRetirement(getStore(runtime), one));
  await recordInBatches(runtime, missing, {
    countMax: recordsPerBatchMax,
    build: (part) => ({ facts: part.map((one) => toFactRecord(runtime, { ...one, type: 'principalRetired' })) }),
  });
}

/** Copies the retirements of the last restore's log entry to the state, once. */
export async function writeCarriedRetirements(runtime: CarryoverRuntime): Promise<void> {
  const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  if (carried === undefined || !hasUnwrittenRetirements(getStore(runtime), carried)) return;
  await writeRetirementsBack(runtime, listCarried(runtime, carried));
  await runtime.recordFacts({
    facts: [toFactRecord(runtime, { type: 'retirementsRestored', id: carried.id })],
    expects: [],
  });
}

/**
 * A containment whose namespace the snapshot lacks becomes a retirement, so that it counts toward the limits and
 * expires.
 */
function listCarried(
  runtime: LogWriter,
  { retirements, containments }: CarriedContainments,
): readonly PrincipalRetired[] {
  return [...retirements, ...containments.filter((one) => !findContainmentScope(runtime, one)).map(toRetirement)];
}
