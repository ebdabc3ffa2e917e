import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { truncateText } from '@lockstep/contract/truncate-text';
import { jobErrorLengthMax } from '../limits.ts';
import { reportedJobAttemptsMin } from './limits.ts';
import { type Logger, toErrorLogFields } from './log.ts';

/** Maximum failing jobs that a node remembers, and that its diagnostics list. */
const failingJobsMax = 1_000;
const failingJobsListedMax = 20;
/** Time after which a job that has not run again is forgotten, because its subject or the leadership is gone. */
const jobFailureRetentionMs = 15 * 60_000;

type FailingJob = { readonly job: string; readonly attempts: number; readonly error: string };

/** Counts the consecutive failures of the leader's background jobs, for the log and for `lockstep doctor`. */
export class JobFailureLog {
  readonly #failures = new Map<string, FailingJob & { readonly atMs: number }>();
  #log: Logger | undefined;

  logTo(log: Logger): void {
    this.#log = log;
  }

  /**
   * Runs one job, so that its failure does not end the others.
   *
   * @param job - A noun phrase without secrets, such as `the cleanup of the namespace team/`.
   * @returns Undefined if the job failed.
   * @throws An error for which {@link isClusterFailure} is true.
   */
  async attempt<T>(job: string, run: () => Promise<T>): Promise<T | undefined> {
    try {
      const result = await run();
      this.clear(job);
      return result;
    } catch (error) {
      if (isClusterFailure(error)) throw error;
      this.add(job, error);
      return undefined;
    }
  }

  /**
   * Counts a failure, unless it is a conflict. `id` distinguishes jobs with the same description, and is never shown.
   */
  add(job: string, error: unknown, id: string = job): void {
    if (isConflict(error)) return;
    const attempts = 1 + (this.#failures.get(id)?.attempts ?? 0);
    if (attempts === 1 && this.#failures.size >= failingJobsMax) this.#removeOutdated();
    if (attempts === 1 && this.#failures.size >= failingJobsMax) return;
    const fields = toErrorLogFields(error);
    const message = truncateText(String(fields['error']), jobErrorLengthMax);
    this.#failures.set(id, { job, attempts, error: message, atMs: performance.now() });
    const isNewFault = attempts === 1 && !(error instanceof LockstepError);
    if (isNewFault || Number.isInteger(Math.log2(attempts / reportedJobAttemptsMin)))
      this.#log?.error('background-job-failing', { job, attempts, ...fields });
  }

  clear(id: string): void {
    this.#failures.delete(id);
  }

  /** Returns the jobs that keep failing, oldest first. */
  list(): readonly FailingJob[] {
    this.#removeOutdated();
    const all = [...this.#failures.values()]
      .filter(({ attempts }) => attempts >= reportedJobAttemptsMin)
      .map(({ job, attempts, error }) => ({ job, attempts, error }));
    const omitted = all.splice(failingJobsListedMax).length;
    return all.map((one) =>
      omitted > 0 && one === all.at(-1) ? { ...one, job: `${one.job} (and ${omitted} more jobs)` } : one,
    );
  }

  #removeOutdated(): void {
    const oldestMs = performance.now() - jobFailureRetentionMs;
    for (const [id, { atMs }] of this.#failures) if (atMs < oldestMs) this.#failures.delete(id);
  }
}

const clusterFailureCodes: ReadonlySet<ErrorCode> = new Set([
  'deadline-exceeded',
  'disk-full',
  'no-leader',
  'outcome-unknown',
  'rate-limited',
  'sealed',
  'unavailable',
]);

/**
 * Reports whether an error, such as a lost quorum, would fail any job that only reads the state and writes to the log.
 */
export function isClusterFailure(error: unknown): boolean {
  return error instanceof LockstepError && clusterFailureCodes.has(error.code);
}

export function isConflict(error: unknown): boolean {
  return error instanceof LockstepError && error.code === 'contended';
}
