// The stored reasons why a mount's scheduled jobs are late.
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { ReadableState } from '@lockstep/contract/state';
import { getJobRunTime, jobRetryStorageKey, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import { type JobDeferred, jobDeferredCodec } from './facts.generated.ts';

/** Returns the record of a job's last deferral, unless the job has since been completed, canceled or rescheduled. */
export function findDeferral(
  internal: Pick<ReadableState, 'get' | 'rewoundMs'>,
  job: ScheduledJobId,
): JobDeferred | undefined {
  const deferral = readTimedRecord(internal, jobRetryStorageKey(job), jobDeferredCodec.decode, ['atMs']);
  return deferral?.atMs === getJobRunTime(internal, job) ? deferral : undefined;
}

const standbyConditions = ['awaiting-standby', 'ca-not-replicated'] as const;

export type StandbyCondition = (typeof standbyConditions)[number];

/**
 * Returns the key of a standby check: a job of the server that succeeds once the standby region has caught up.
 * The mount has `condition` from the check's first failure until its success. No timer of an engine starts with "!".
 */
export const getStandbyCheckKey = (condition: StandbyCondition): string => `!${condition}`;

/** Returns the condition of a standby check, or undefined for the key of any other job. */
export const parseStandbyCheckKey = (key: string): StandbyCondition | undefined =>
  standbyConditions.find((condition) => getStandbyCheckKey(condition) === key);
