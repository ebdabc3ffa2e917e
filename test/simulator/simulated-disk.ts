import type { Agenda } from './agenda.ts';

interface Job {
  readonly run: () => void;
  cancel: () => void;
}

/** Models disk latency, slowdowns and indefinite stalls. A crash cancels pending operations. */
export class SimulatedDisk {
  readonly #agenda: Agenda;
  readonly #jobs = new Set<Job>();
  #isStalled = false;
  /** Multiplier for the latency of new operations. */
  slowness = 1;

  constructor(agenda: Agenda) {
    this.#agenda = agenda;
  }

  /** Schedules an operation that takes `ms` on a healthy disk. */
  work(ms: number, run: () => void): void {
    const job: Job = { run, cancel: () => undefined };
    this.#jobs.add(job);
    if (!this.#isStalled) this.#begin(job, ms * this.slowness);
  }

  /** Suspends all pending and new operations until `resume` is called. */
  stall(): void {
    this.#isStalled = true;
    for (const job of this.#jobs) job.cancel();
  }

  /** Completes the suspended operations in submission order. */
  goOn(): void {
    this.#isStalled = false;
    let ms = 0;
    for (const job of this.#jobs) {
      job.cancel();
      ms += healedWorkMs;
      this.#begin(job, ms);
    }
  }

  /** Restores normal latency and resumes suspended operations. */
  heal(): void {
    this.slowness = 1;
    this.goOn();
  }

  /** Cancels all pending operations, as a process crash does. */
  forget(): void {
    for (const job of this.#jobs) job.cancel();
    this.#jobs.clear();
  }

  #begin(job: Job, ms: number): void {
    job.cancel = this.#agenda.after(ms, () => {
      this.#jobs.delete(job);
      job.run();
    });
  }
}

/** Latency of each suspended operation after the disk resumes. */
const healedWorkMs = 0.5;
