/** A job in a `FairQueue`. Jobs are deduplicated by name. */
export interface QueuedJob {
  readonly name: string;
  readonly group: string;
  /** Runs the job. Must not reject. */
  readonly run: () => Promise<void>;
}

export interface FairQueueLimits {
  readonly runningMax: number;
  /** Concurrency limit shared by all groups. A group with no running job may still start one beyond this limit. */
  readonly sharedMax: number;
  readonly runningPerGroupMax: number;
  readonly waitingPerGroupMax: number;
}

interface Group {
  readonly waiting: QueuedJob[];
  running: number;
}

/** Runs jobs concurrently and shares the slots between groups, so that groups with hung jobs cannot starve the others. */
export class FairQueue {
  readonly #bounds: FairQueueLimits;
  readonly #onDrained: () => void;
  readonly #groups = new Map<string, Group>();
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
    const group = this.#groups.get(job.group) ?? { waiting: [], running: 0 };
    if (group.waiting.length >= this.#bounds.waitingPerGroupMax) return false;
    this.#groups.set(job.group, group);
    this.#jobs.set(job.name, Promise.resolve());
    group.waiting.push(job);
    this.#startMore();
    return true;
  }

  /** Drops waiting jobs and waits for running jobs to finish. */
  async close(): Promise<void> {
    for (const group of this.#groups.values()) group.waiting.length = 0;
    await Promise.all(this.#jobs.values());
  }

  #startMore(): void {
    const { runningMax, sharedMax, runningPerGroupMax } = this.#bounds;
    while (this.#running < runningMax) {
      const group = this.#leastBusyGroup(this.#running < sharedMax ? runningPerGroupMax : 1);
      const job = group?.waiting.shift();
      if (group === undefined || job === undefined) return;
      // Move the group to the end of the map, so that equally busy groups take turns.
      this.#groups.delete(job.group);
      this.#groups.set(job.group, group);
      this.#start(job, group);
    }
  }

  /**
   * Returns the group with the fewest running jobs among those that have waiting jobs and fewer than `limit` running.
   */
  #leastBusyGroup(limit: number): Group | undefined {
    let best: Group | undefined;
    for (const group of this.#groups.values())
      if (group.waiting.length > 0 && group.running < (best?.running ?? limit)) best = group;
    return best;
  }

  #start(job: QueuedJob, group: Group): void {
    this.#running += 1;
    group.running += 1;
    const done = job.run().finally(() => {
      this.#running -= 1;
      group.running -= 1;
      this.#jobs.delete(job.name);
      const isEmpty = group.waiting.length === 0;
      if (isEmpty && group.running === 0) this.#groups.delete(job.group);
      this.#startMore();
      if (isEmpty) this.#onDrained();
    });
    this.#jobs.set(job.name, done);
  }
}
