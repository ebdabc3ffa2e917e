import type { EventScheduler } from './event-scheduler.ts';

interface Job {
  readonly run: () => void;
  cancel: () => void;
}

/** Models disk latency, slowdowns and indefinite stalls. A crash cancels pending operations. */
export class SimulatedDisk {
  readonly #scheduler: EventScheduler;
  readonly #jobs = new Set<Job>();
  #isStalled = false;
  /** Multiplier for the latency of new operations. */
  latencyFactor = 1;

  constructor(scheduler: EventScheduler) {
    this.#scheduler = scheduler;
  }

  /** Schedules an operation that takes `ms` on a healthy disk. */
  schedule(ms: number, run: () => void): void {
    const job: Job = { run, cancel: () => undefined };
    this.#jobs.add(job);
    if (!this.#isStalled) this.#begin(job, ms * this.latencyFactor);
  }

  /** Suspends all pending and new operations until `resume` is called. */
  stall(): void {
    this.#isStalled = true;
    for (const job of this.#jobs) job.cancel();
  }

  /** Completes the suspended operations in submission order. */
  resume(): void {
    this.#isStalled = false;
    let ms = 0;
    for (const job of this.#jobs) {
      job.cancel();
      ms += resumedJobMs;
      this.#begin(job, ms);
    }
  }

  /** Restores normal latency and resumes suspended operations. */
  heal(): void {
    this.latencyFactor = 1;
    this.resume();
  }

  /** Cancels all pending operations, as a process crash does. */
  cancelAll(): void {
    for (const job of this.#jobs) job.cancel();
    this.#jobs.clear();
  }

  #begin(job: Job, ms: number): void {
    job.cancel = this.#scheduler.after(ms, () => {
      this.#jobs.delete(job);
      job.run();
    });
  }
}

/** Latency of each suspended operation after the disk resumes. */
const resumedJobMs = 0.5;
