import { type Share, ShareTree } from './share-tree.ts';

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
   * Concurrency limit of each tenant. While half of `runningMax` is in use, the limit is 1, which reserves the other
   * half for tenants with no running job and for the root namespace. Omit it if jobs cannot hang.
   */
  readonly runningPerTenantMax?: number;
}

const rootTenantKey = 'root';

/**
 * Runs jobs concurrently. It shares the slots between tenants, and each tenant's slots between its groups, so that hung
 * jobs cannot starve the others.
 */
export class FairQueue {
  readonly #bounds: FairQueueLimits;
  readonly #onDrained: () => void;
  readonly #shares = new ShareTree<QueuedJob>();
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
    const keys = getShareKeys(job);
    if ((this.#shares.find(keys)?.items.size ?? 0) >= this.#bounds.waitingPerGroupMax) return false;
    this.#jobs.set(job.name, Promise.resolve());
    this.#shares.add(keys, job);
    this.#startMore();
    return true;
  }

  /** Drops waiting jobs and waits for running jobs to finish. */
  async close(): Promise<void> {
    for (let job = this.#shares.peek(); job !== undefined; job = this.#shares.peek())
      this.#shares.remove(this.#getGroup(job), job);
    await Promise.all(this.#jobs.values());
  }

  #startMore(): void {
    while (this.#running < this.#bounds.runningMax) {
      const job = this.#shares.peek((share) => share.running < this.#getLimit(share));
      if (job === undefined) return;
      this.#start(job);
    }
  }

  /** Returns the current concurrency limit of a tenant or group. */
  #getLimit({ depth, key }: Share<QueuedJob>): number {
    const { runningMax, sharedMax, runningPerGroupMax, runningPerTenantMax } = this.#bounds;
    if (depth > 1) return this.#running < sharedMax ? runningPerGroupMax : 1;
    if (runningPerTenantMax === undefined || key === rootTenantKey) return runningMax;
    return this.#running < runningMax / 2 ? runningPerTenantMax : 1;
  }

  #getGroup(job: QueuedJob): Share<QueuedJob> {
    const group = this.#shares.find(getShareKeys(job));
    if (group === undefined) throw new Error('a waiting job has no share');
    return group;
  }

  #start(job: QueuedJob): void {
    const group = this.#getGroup(job);
    this.#shares.start(group, job);
    this.#running += 1;
    const done = job.run().finally(() => {
      this.#running -= 1;
      this.#shares.finish(group);
      this.#jobs.delete(job.name);
      const isEmpty = group.items.size === 0;
      this.#startMore();
      if (isEmpty) this.#onDrained();
    });
    this.#jobs.set(job.name, done);
  }
}

function getShareKeys({ tenant, group }: QueuedJob): readonly string[] {
  return [tenant === undefined ? rootTenantKey : `tenant ${tenant}`, group];
}
