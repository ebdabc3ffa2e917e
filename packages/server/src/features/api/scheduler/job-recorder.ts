import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { internalMountId } from '@lockstep/storage/mounts';
import { jobRunTimeStorageKey, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import type { JobDeferred } from '../../../apply/facts.generated.ts';
import type { FactRecord, TransactionExpectation } from '../../../apply/transaction.ts';
import { jobDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { buildHostFact } from './job-facts.ts';

/**
 * Records the transactions of one run of a scheduled job. A deferral replaces only the time at which the run started,
 * or one that the run is known to have set. Apply rejects it after any other write of the timer, such as a request or
 * the run's own transaction with an unknown outcome.
 */
export class JobRecorder {
  readonly #runtime: LogWriter;
  readonly #key: string;
  #version: number;

  constructor(runtime: LogWriter, job: ScheduledJobId) {
    this.#runtime = runtime;
    this.#key = jobRunTimeStorageKey(job);
    this.#version = this.#readVersion();
  }

  /** The precondition of every transaction in which the server sets the job's time. */
  get timerUnchanged(): TransactionExpectation {
    return { kind: 'unchanged', mount: internalMountId, key: this.#key, version: this.#version };
  }

  /** Records a step of the run, whose facts may set the timer. */
  readonly recordFacts: LogWriter['recordFacts'] = async (changes, deadline, options) => {
    const wasUnchanged = this.#readVersion() === this.#version;
    const results = await this.#runtime.recordFacts(changes, deadline, options);
    if (wasUnchanged) this.#version = this.#readVersion();
    return results;
  };

  /**
   * Records a deferral and `others`, unless the job has a newer time.
   * Uses a new deadline, because the run's may have passed.
   */
  async defer(deferral: JobDeferred, decidedMs: TimeMs, others: readonly FactRecord[] = []): Promise<void> {
    const facts = [buildHostFact(this.#runtime, { type: 'jobDeferred', ...deferral }), ...others];
    try {
      await this.recordFacts({ facts, expects: [this.timerUnchanged], decidedMs }, performance.now() + jobDeadlineMs);
    } catch (error) {
      if (!(error instanceof LockstepError) || error.code !== 'contended') throw error;
    }
  }

  #readVersion(): number {
    return this.#runtime.state(internalMountId).version(this.#key);
  }
}
