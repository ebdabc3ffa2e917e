import { rootNamespace } from '@lockstep/contract/ids';
import { createGap, type GapReason, joinGaps } from '../../apply/inventory/coverage.ts';
import type { Gap, StoredUse, UseCaller } from '../../apply/inventory/facts.generated.ts';
import { findHostKey } from '../../apply/inventory/host-uses.ts';
import { useRepeatWindowMs } from '../../apply/inventory/limits.ts';
import { combineUses } from '../../apply/inventory/records.ts';

/** Capacity of one thread's queue of uses, in units. A tenant may occupy at most as many units as remain free. */
export const queuedUseUnitsMax = 100_000;
/** Maximum number of tenants with unsaved gaps in one thread. The gaps of further tenants concern all namespaces. */
const unsavedGapTenantsMax = 1_000;

/** A use that is not stored yet. */
export interface QueuedUse {
  readonly caller: UseCaller;
  /** The top-level namespace of the request. */
  readonly tenant: string;
  readonly use: StoredUse;
  /** The size of the use with its caller. */
  readonly units: number;
}

/** A gap that is not stored yet. `tenant` is empty if the gap concerns all namespaces. */
export interface UnsavedGap {
  readonly tenant: string;
  readonly gap: Gap;
}

/** The contents of a worker's queue, as sent to the main thread. */
export interface UnsavedUses {
  readonly uses: readonly QueuedUse[];
  readonly gaps: readonly UnsavedGap[];
  readonly dropped: number;
}

interface TenantQueue {
  readonly tenants: readonly string[];
  readonly uses: Map<string, QueuedUse>;
  units: number;
  /** A lower bound for the times of the queued uses. */
  oldestMs: number;
  /** Number of uses, from the oldest, that were waiting at the last `markBacklog`. */
  backlog: number;
}

/**
 * Holds uses until they are stored. Its size is bounded, and each use that it drops lies in a gap of that use's tenant.
 * All times are log times, so a rewind does not affect them.
 */
export class UseQueue {
  readonly #queues = new Map<string, TenantQueue>();
  readonly #gaps = new Map<string, Gap>();
  #units = 0;
  #dropped = 0;

  get units(): number {
    return this.#units;
  }

  /** Number of dropped uses. */
  get dropped(): number {
    return this.#dropped;
  }

  add(item: QueuedUse): void {
    const { caller, use, units } = item;
    const tenants = listTenants(item);
    const id = tenants.join();
    const queue: TenantQueue = this.#queues.get(id) ?? {
      tenants,
      uses: new Map(),
      units: 0,
      oldestMs: use.lastMs,
      backlog: 0,
    };
    const key =
      caller.id +
      JSON.stringify({
        ...use,
        lastMs: undefined,
        address: undefined,
        revision: undefined,
        oldestWrittenMs: undefined,
      });
    const known = queue.uses.get(key);
    if (known === undefined) {
      if (queue.units + units > queuedUseUnitsMax - this.#units) return this.drop(item, 'overload');
      queue.units += units;
      this.#units += units;
    }
    queue.uses.set(key, known === undefined ? item : { ...known, use: combineUses(known.use, use) });
    queue.oldestMs = Math.min(queue.oldestMs, use.lastMs);
    this.#queues.set(id, queue);
  }

  /** Adds a gap for a use, and for the repetitions that its thread will ignore. */
  drop(item: QueuedUse, reason: GapReason): void {
    const gap = createGap(reason, item.use.lastMs, item.use.lastMs + useRepeatWindowMs);
    for (const tenant of listTenants(item)) this.addGap({ tenant, gap });
    this.#dropped += 1;
  }

  addGap({ tenant, gap }: UnsavedGap): void {
    const id = this.#gaps.has(tenant) || this.#gaps.size < unsavedGapTenantsMax ? tenant : '';
    this.#gaps.set(id, joinGaps(this.#gaps.get(id) ?? gap, gap));
  }

  addAll({ uses, gaps, dropped }: UnsavedUses): void {
    for (const item of uses) this.add(item);
    for (const gap of gaps) this.addGap(gap);
    this.#dropped += dropped;
  }

  /**
   * Removes the oldest uses until they have `unitsMax` units, or belong to `hostsMax` hosts.
   * Successive calls serve the tenants round-robin.
   */
  take(unitsMax: number, hostsMax: number = Infinity): readonly QueuedUse[] {
    const taken: QueuedUse[] = [];
    const hostKeys = new Set<string>();
    const remainingUnits = this.#units - unitsMax;
    const isFull = (): boolean => this.#units <= remainingUnits || hostKeys.size >= hostsMax;
    for (const [id, queue] of this.#queues) {
      if (isFull()) break;
      for (const [key, item] of queue.uses) {
        if (isFull()) break;
        taken.push(item);
        const hostKey = findHostKey(item.caller);
        if (hostKey !== undefined) hostKeys.add(hostKey);
        queue.uses.delete(key);
        queue.backlog -= 1;
        queue.units -= item.units;
        this.#units -= item.units;
      }
      this.#queues.delete(id);
      if (queue.units > 0) this.#queues.set(id, queue);
    }
    return taken;
  }

  takeAll(): UnsavedUses {
    const all = { uses: this.take(this.#units), gaps: this.listGaps(), dropped: this.#dropped };
    this.#gaps.clear();
    this.#dropped = 0;
    return all;
  }

  listGaps(): readonly UnsavedGap[] {
    return [...this.#gaps].map(([tenant, gap]) => ({ tenant, gap }));
  }

  /** Removes gaps that `listGaps` returned, unless they have grown since. */
  removeGaps(saved: readonly UnsavedGap[]): void {
    for (const { tenant, gap } of saved) if (this.#gaps.get(tenant) === gap) this.#gaps.delete(tenant);
  }

  /**
   * Marks the queued uses as the backlog. Later uses are not part of it, so a flush ends even if uses keep arriving.
   */
  markBacklog(): void {
    for (const queue of this.#queues.values()) queue.backlog = queue.uses.size;
  }

  get hasBacklog(): boolean {
    return [...this.#queues.values()].some(({ backlog }) => backlog > 0);
  }

  /** Returns a gap up to `nowMs` for each tenant that has a backlog. */
  listBacklog(nowMs: number): readonly UnsavedGap[] {
    return [...this.#queues.values()]
      .filter(({ backlog }) => backlog > 0)
      .flatMap(({ tenants, oldestMs }) =>
        tenants.map((tenant) => ({ tenant, gap: createGap('backlog', oldestMs, nowMs) })),
      );
  }
}

/**
 * Returns the tenant whose share is charged for a use. Only a token of the root namespace can act in another tenant.
 */
export function getCallerTenant({ caller, tenant }: QueuedUse): string {
  return caller.namespace === rootNamespace ? rootNamespace : tenant;
}

/** Returns the tenants whose reports are incomplete if the use is lost. */
function listTenants(item: QueuedUse): readonly string[] {
  return getCallerTenant(item) === item.tenant ? [item.tenant] : [rootNamespace, item.tenant];
}
