import { MountId } from '@lockstep/contract/ids';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';

/** Identifies a scheduled job by its mount and key. */
export interface ScheduledJobId {
  readonly mount: string;
  readonly key: string;
}

/** Storage key prefix of the index that orders all mounts' scheduled jobs by run time. */
export const jobScheduleStoragePrefix = 'wake/';
/** Storage key prefix of each job's run time. The rest of the key is `<mount>/<key>`. */
export const jobRunTimeStoragePrefix = 'woken/';
const timeDigits = 15;

/** Returns the storage key that holds a job's scheduled run time. */
export function jobRunTimeStorageKey({ mount, key }: ScheduledJobId): string {
  return `${jobRunTimeStoragePrefix}${mount}/${key}`;
}

function scheduleKey(atMs: number, { mount, key }: ScheduledJobId): string {
  return `${jobScheduleStoragePrefix}${String(atMs).padStart(timeDigits, '0')}/${mount}/${key}`;
}

export const jobRetryStoragePrefix = 'deferred/';

/** Returns the state key of a failed job's retry record. */
export function jobRetryStorageKey({ mount, key }: ScheduledJobId): string {
  return `${jobRetryStoragePrefix}${mount}/${key}`;
}

/** Returns the job's scheduled run time in epoch milliseconds, or undefined if it is not scheduled. */
export function getJobRunTime(host: Pick<ReadableState, 'get'>, job: ScheduledJobId): number | undefined {
  const storedMs = readStoredRunTime(host, job);
  return storedMs === undefined ? undefined : Math.max(0, storedMs - readTotalRewoundMs(host));
}

function readStoredRunTime(host: Pick<ReadableState, 'get'>, job: ScheduledJobId): number | undefined {
  const stored = host.get(jobRunTimeStorageKey(job));
  return stored === undefined ? undefined : Number(Buffer.from(stored).toString());
}

/**
 * Sets or replaces the job's scheduled run time. An undefined `atMs` cancels the job. Call only while applying a log
 * entry.
 */
export function setJobRunTime(host: WritableState, job: ScheduledJobId, atMs: number | undefined): void {
  const before = readStoredRunTime(host, job);
  if (before !== undefined) host.delete(scheduleKey(before, job));
  if (atMs !== undefined) {
    const storedMs = atMs + readTotalRewoundMs(host);
    host.put(jobRunTimeStorageKey(job), Buffer.from(String(storedMs)));
    host.put(scheduleKey(storedMs, job), emptyValue);
  } else if (before !== undefined) host.delete(jobRunTimeStorageKey(job));
}

export interface DueJob extends ScheduledJobId {
  readonly mount: MountId;
  readonly atMs: number;
  /** Key in the schedule index, from which a scan can resume. */
  readonly indexKey: string;
}

/** Returns up to `limit` jobs that are due at `nowMs`, oldest first. */
export async function listDueJobs(
  host: Pick<ReadableState, 'get' | 'keys'>,
  { nowMs, from, limit }: { readonly nowMs: number; readonly from: string; readonly limit: number },
): Promise<readonly DueJob[]> {
  const rewoundMs = readTotalRewoundMs(host);
  const keys = await host.keys({ prefix: jobScheduleStoragePrefix, limit, ...(from === '' ? {} : { from }) });
  return keys.map((key) => parseScheduleKey(key, rewoundMs)).filter(({ atMs }) => atMs <= nowMs);
}

/** Parses a key of the schedule index. `rewoundMs` is the result of `readTotalRewoundMs`. */
export function parseScheduleKey(indexKey: string, rewoundMs: number): DueJob {
  const mountAt = jobScheduleStoragePrefix.length + timeDigits + 1;
  const keyAt = indexKey.indexOf('/', mountAt) + 1;
  return {
    atMs: Math.max(0, Number(indexKey.slice(jobScheduleStoragePrefix.length, mountAt - 1)) - rewoundMs),
    mount: MountId(indexKey.slice(mountAt, keyAt - 1)),
    key: indexKey.slice(keyAt),
    indexKey,
  };
}
