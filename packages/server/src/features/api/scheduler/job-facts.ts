// The facts that complete and reschedule jobs.
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { LockstepError } from '@lockstep/contract/errors';
import { internalMountId } from '@lockstep/storage/mounts';
import { jobRetryStorageKey, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import {
  type HostFact,
  hostFacts,
  type JobCompleted,
  type JobDeferred,
  jobDeferredCodec,
} from '../../../apply/facts.generated.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { jobErrorLengthMax } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';

/** Maximum backoff for a failed job. The delay starts at one second and doubles. */
const jobRetryMsMax = 5 * 60_000;
/**
 * Maximum backoff for a job that lost a conflict. With a long one, the retry can meet the same periodic job each time.
 */
const jobConflictRetryMsMax = 2_000;

type Versioned = Pick<LogWriter, 'factVersion'>;

export function buildHostFact({ factVersion }: Versioned, fact: HostFact): FactRecord {
  return { mount: internalMountId, factVersion, fact: hostFacts.encode(fact) };
}

export const buildDoneFact = (runtime: Versioned, job: JobCompleted): FactRecord =>
  buildHostFact(runtime, { type: 'jobCompleted', ...job });

/** Returns the fact that sets a job's time. */
export function buildScheduleFact(runtime: Versioned, { mount, key }: ScheduledJobId, atMs: number): FactRecord {
  return buildHostFact(runtime, { type: 'jobScheduled', mount, key, atMs });
}

/** Returns the record of a job's consecutive failures. If there are none, it has 0 attempts and starts at `nowMs`. */
export function readFailures(
  runtime: Pick<LogWriter, 'state'>,
  { mount, key }: ScheduledJobId,
  nowMs: number,
): JobDeferred {
  const stored = runtime.state(internalMountId).get(jobRetryStorageKey({ mount, key }));
  return stored === undefined
    ? { ...jobDeferredCodec.initial, mount, key, firstMs: nowMs }
    : jobDeferredCodec.decode(stored);
}

/** Adds a failure to the record, and doubles the delay before the next attempt. */
export function addFailure(before: JobDeferred, error: unknown, nowMs: number): JobDeferred {
  const cause = error instanceof LockstepError ? error.message : 'internal error: see the log';
  const isConflict = error instanceof LockstepError && error.code === 'contended';
  return {
    ...before,
    atMs: nowMs + computeBackoffMs(before.attempts, 1_000, isConflict ? jobConflictRetryMsMax : jobRetryMsMax),
    attempts: before.attempts + 1,
    cause: cause.slice(0, jobErrorLengthMax),
  };
}
