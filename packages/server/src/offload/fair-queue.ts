/** A job in a `FairQueue`. Jobs are deduplicated by name. */
export interface QueuedJob {
  readonly name: string;
  readonly group: string;
  /** The top-level namespace that the job belongs to. Undefined for the root namespace. */
  readonly tenant?: string | undefined;
  /** Runs the job. Must not reject. */
  readonly run: () => Promise<void>;
}

export interface FairQueueLimits {
  readonly runningMax: number;
  /** Concurrency limit shared by all groups. A group with no running job may still start one beyond this limit. */
  readonly sharedMax: number;
  readonly runningPerGroupMax: number;
  readonly waitingPerGroupMax: number;
  /**
   * Concurrency limit of each tenant. While half of `runningMax` is in use, the limit is 1, which reserves the other half
   * for tenants with no running job and for the root namespace. Omit it if jobs cannot hang.
   */
  readonly runningPerTenantMax?: number;
}

interface Group {
  readonly waiting: QueuedJob[];
  running: number;
}

interface Tenant {
  readonly groups: Map<string, Group>;
  running: number;
}

/**
 * Runs jobs concurrently. It shares the slots between tenants, and each tenant's slots between its groups, so that hung
 * jobs cannot starve the others.
 */
export class FairQueue {
  readonly #bounds: FairQueueLimits;
  readonly #onDrained: () => void;
  readonly #tenants = new Map<string | undefined, Tenant>();
  /** Waiting and running jobs, by name. */
  readonly #jobs = new Map<string, Promise<void>>();
  #running = 0;

  /** @param onDrained - Called when a job finishes and its group has no waiting jobs. */
  constructor(bounds: FairQueueLimits, onDrained: () => void) {
    this.#bounds = bounds;
    this.#onDrained = onDrained;
  }

  get runningCount(): number {
    return this.#running;
  }

  /** Queues a job unless it is already waiting or running. Returns false if its group is full. */
  add(job: QueuedJob): boolean {
    if (this.#jobs.has(job.name)) return true;
    const tenant = this.#tenants.get(job.tenant) ?? { groups: new Map<string, Group>(), running: 0 };
    const group = tenant.groups.get(job.group) ?? { waiting: [], running: 0 };
    if (group.waiting.length >= this.#bounds.waitingPerGroupMax) return false;
    this.#tenants.set(job.tenant, tenant);
    tenant.groups.set(job.group, group);
    this.#jobs.set(job.name, Promise.resolve());
    group.waiting.push(job);
    this.#startMore();
    return true;
  }

  /** Drops waiting jobs and waits for running jobs to finish. */
  async close(): Promise<void> {
    for (const { groups } of this.#tenants.values()) for (const group of groups.values()) group.waiting.length = 0;
    await Promise.all(this.#jobs.values());
  }

  #startMore(): void {
    while (this.#running < this.#bounds.runningMax) {
      const next = this.#selectNext();
      const job = next?.group.waiting.shift();
      if (next === undefined || job === undefined) return;
      // Equally busy tenants take turns, and so do a tenant's groups.
      moveToEnd(this.#tenants, job.tenant, next.tenant);
      moveToEnd(next.tenant.groups, job.group, next.group);
      this.#start(job, next.tenant, next.group);
    }
  }

  /** Returns the least busy tenant that may start a job, and its least busy group. */
  #selectNext(): { readonly tenant: Tenant; readonly group: Group } | undefined {
    const { runningMax, sharedMax, runningPerGroupMax, runningPerTenantMax } = this.#bounds;
    const groupLimit = this.#running < sharedMax ? runningPerGroupMax : 1;
    const tenantLimit =
      runningPerTenantMax === undefined ? runningMax : this.#running < runningMax / 2 ? runningPerTenantMax : 1;
    let best: { readonly tenant: Tenant; readonly group: Group } | undefined;
    for (const [id, tenant] of this.#tenants) {
      if (tenant.running >= Math.min(best?.tenant.running ?? runningMax, id === undefined ? runningMax : tenantLimit))
        continue;
      const group = findLeastBusyGroup(tenant, groupLimit);
      if (group !== undefined) best = { tenant, group };
      if (best?.tenant.running === 0) break;
    }
    return best;
  }

  #start(job: QueuedJob, tenant: Tenant, group: Group): void {
    this.#running += 1;
    tenant.running += 1;
    group.running += 1;
    const done = job.run().finally(() => {
      this.#running -= 1;
      tenant.running -= 1;
      group.running -= 1;
      this.#jobs.delete(job.name);
      const isEmpty = group.waiting.length === 0;
      if (isEmpty && group.running === 0) tenant.groups.delete(job.group);
      if (tenant.groups.size === 0) this.#tenants.delete(job.tenant);
      this.#startMore();
      if (isEmpty) this.#onDrained();
    });
    this.#jobs.set(job.name, done);
  }
}

/** Returns the group with the fewest running jobs among those that have waiting jobs and fewer than `limit` running. */
function findLeastBusyGroup({ groups }: Tenant, limit: number): Group | undefined {
  let best: Group | undefined;
  for (const group of groups.values()) {
    if (group.waiting.length > 0 && group.running < (best?.running ?? limit)) best = group;
    if (best?.running === 0) break;
  }
  return best;
}

function moveToEnd<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.delete(key);
  map.set(key, value);
}
