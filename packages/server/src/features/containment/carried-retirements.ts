// Keeps retirements across a restore, for carryover.ts.
import { randomBytes } from 'node:crypto';
import { addToFilter, isFilterable } from '@lockstep/auth/token/containment/retirement-filter';
import { rootNamespace } from '@lockstep/contract/ids';
import {
  decodeCarried,
  findActiveFilter,
  hasUnwrittenRetirements,
} from '@lockstep/auth/token/containment/carried-blocks';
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
  type RetirementFilter,
} from '@lockstep/auth/token/facts.generated';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import { recordInBatches } from '../../request/batches.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { LogWriter } from '../../request/runtime-interfaces.ts';
import { carriedRetirementBytesMax, recordsPerBatchMax, retirementFilterBytes } from './limits.ts';
import { toRetirement } from './retire.ts';
import { findContainmentScope, getStore, toFactRecord } from './store.ts';

export type CarryoverRuntime = LogWriter & Pick<Runtime, 'carriedContainments'>;

/** Collects the retirements for a restore's log entry. Those that do not fit are added to a filter. */
export class RetirementCollector {
  /** The retirements that the entry lists. */
  listed: readonly PrincipalRetired[] = [];
  filter: RetirementFilter | undefined;
  readonly #runtime: CarryoverRuntime;
  readonly #filtered: PrincipalRetired[] = [];
  readonly #seenKeys = new Set<string>();
  /** True if the filter includes that of an earlier restore, whose principals are unknown. */
  readonly #hasEarlierFilter: boolean;

  constructor(runtime: CarryoverRuntime) {
    this.#runtime = runtime;
    const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
    if (carried !== undefined && hasUnwrittenRetirements(getStore(runtime), carried))
      this.listed = listCarried(runtime, carried);
    const earlier = carried && findActiveFilter(getStore(runtime), carried);
    this.filter = earlier && createFilter(earlier);
    this.#hasEarlierFilter = earlier !== undefined;
  }

  /** Adds the retirements that were stored since the last call. It reads only the keys of the others. */
  async collect(): Promise<void> {
    const store = getStore(this.#runtime);
    const all = new Map(this.listed.map((one) => [one.principal, one]));
    for await (const key of scanKeys(store, retirementExpiryPrefix)) {
      if (this.#seenKeys.has(key)) continue;
      this.#seenKeys.add(key);
      const stored = readRetirement(store, parseRetirementKey(key).principal);
      if (stored !== undefined && stored.retiredMs >= (all.get(stored.principal)?.retiredMs ?? 0))
        all.set(stored.principal, stored);
    }
    this.listed = await this.#fit([...all.values()]);
  }

  /** Records the filter's retirements after the restore, which ends its use. */
  async writeBack(): Promise<void> {
    if (this.filter === undefined) return;
    await writeRetirementsBack(this.#runtime, this.#filtered);
    await writeCarriedRetirements(this.#runtime, this.#hasEarlierFilter ? undefined : this.filter);
  }

  /** Lists the retirements of the tenants and teams that have the fewest, because the filter can refuse too much. */
  async #fit(all: readonly PrincipalRetired[]): Promise<readonly PrincipalRetired[]> {
    const counts = new Map<string, number>();
    const teams = new Map<string, { readonly tenant: string; readonly own: PrincipalRetired[] }>();
    let bytes = 0;
    const listed = await filterYielding(all, (one) => {
      if (!isFilterable(one)) return true;
      const [{ tenant }, name] = [one, one.tenant + one.shares.join()];
      const team = teams.get(name) ?? { tenant, own: [] };
      team.own.push(one);
      teams.set(name, team);
      if (tenant !== rootNamespace) counts.set(tenant, 1 + (counts.get(tenant) ?? 0));
      if (bytes <= carriedRetirementBytesMax) bytes += measure(one);
      return false;
    });
    if (this.filter === undefined && bytes <= carriedRetirementBytesMax) return all;
    const ordered = [...teams.values()]
      .map(({ tenant, own }) => ({ own, weight: own.length + (counts.get(tenant) ?? 0) }))
      .sort((a, b) => a.weight - b.weight);
    let room = carriedRetirementBytesMax - retirementFilterBytes;
    const fitting = await filterYielding(
      ordered.flatMap(({ own }) => own),
      (one) => {
        if (room >= 0) room -= measure(one);
        if (room < 0) this.#addToFilter(one);
        return room >= 0;
      },
    );
    return [...listed, ...fitting];
  }

  #addToFilter(one: PrincipalRetired): void {
    const filter = this.filter ?? createFilter();
    const { retirement = one } = filter;
    const retiredMs = Math.max(retirement.retiredMs, one.retiredMs);
    const expiresMs = Math.max(retirement.expiresMs, one.expiresMs);
    addToFilter(filter, one.principal);
    this.filter = { ...filter, retirement: { ...retirement, retiredMs, expiresMs } };
    this.#filtered.push(one);
  }
}

/** Starts the principal of `RetirementFilter.retirement`. */
export const filterPrincipalPrefix = 'filter/';

/** Creates an empty filter, or a copy. The principal is new, so that no snapshot has the result of its scan. */
function createFilter(earlier?: RetirementFilter): RetirementFilter {
  const principal = filterPrincipalPrefix + randomBytes(16).toString('hex');
  return {
    bits: earlier === undefined ? Buffer.alloc(retirementFilterBytes) : Buffer.from(earlier.bits),
    salt: earlier?.salt ?? randomBytes(16).toString('hex'),
    retirement: { ...principalRetiredCodec.initial, ...earlier?.retirement, principal, tenant: rootNamespace },
  };
}

/** Returns the bytes of a retirement in the entry, including its tag and length. */
const measure = (one: PrincipalRetired): number => principalRetiredCodec.encode(one).length + 3;

/** Records the retirements that the state lacks, which starts their scans. */
async function writeRetirementsBack(runtime: LogWriter, all: readonly PrincipalRetired[]): Promise<void> {
  await recordInBatches(runtime, await selectMissing(runtime, all), {
    countMax: recordsPerBatchMax,
    build: (part) => ({ facts: part.map((one) => toFactRecord(runtime, { ...one, type: 'principalRetired' })) }),
  });
}

/**
 * Copies the retirements of the last restore's log entry to the state, once.
 *
 * @param written - A filter whose retirements are all in the state. Any other filter applies until it expires.
 */
export async function writeCarriedRetirements(runtime: CarryoverRuntime, written?: RetirementFilter): Promise<void> {
  const carried = runtime.carriedContainments && decodeCarried(runtime.carriedContainments);
  if (carried === undefined || !hasUnwrittenRetirements(getStore(runtime), carried)) return;
  const kept = carried.filter?.retirement;
  const isKept = kept !== undefined && kept.principal !== written?.retirement?.principal;
  await writeRetirementsBack(runtime, listCarried(runtime, carried).concat(isKept ? kept : []));
  await runtime.recordFacts({
    facts: [toFactRecord(runtime, { type: 'retirementsRestored', id: carried.id })],
    expects: [],
  });
}

/** A containment whose namespace the snapshot lacks becomes a retirement, so that it counts toward the limits and expires. */
function listCarried(
  runtime: LogWriter,
  { retirements, containments }: CarriedContainments,
): readonly PrincipalRetired[] {
  return [...retirements, ...containments.filter((one) => !findContainmentScope(runtime, one)).map(toRetirement)];
}

function selectMissing(runtime: LogWriter, all: readonly PrincipalRetired[]): Promise<readonly PrincipalRetired[]> {
  return filterYielding(all, (one) => isNewRetirement(getStore(runtime), one));
}
