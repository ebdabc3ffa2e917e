import { internalMountId } from '@lockstep/storage/mounts';
import { jobRunTimeStoragePrefix, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import { readTimeCheckpoint, rollbackSearchStorageKey, timerSearchStorageKey } from '../../../apply/cluster-time.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { findEngineForScheduledJob } from '../../../request/routing/resolve-mount.ts';
import { toHostFactRecord } from '../../api/cleanup/sweep-mounts.ts';
import { ignoredTimeGapMsMax } from '@lockstep/contract/cluster-time';
import { findTimerRule } from '@lockstep/contract/scheduled-job';
import type { Logger } from '../../../telemetry/log.ts';
import { getRollbackId } from '../../../apply/last-rollback.ts';

/** Interval between the leader's checkpoints of the cluster time. It is a third of `ignoredTimeGapMsMax`. */
const timeCheckpointIntervalMs = 10 * 60_000;
/** Number of timers that one cleanup round examines after a rewind. */
const timersExaminedPerRoundMax = 500;

/**
 * Records a checkpoint of the cluster time if one is due, and wakes one batch of timers after a rewind or rollback.
 *
 * @returns The number of timers that it examined. Call it again at once unless that is 0.
 */
export async function maintainClusterTime(runtime: EngineRunner, log: Logger, deadline: number): Promise<number> {
  const now = await runtime.confirmRead(deadline);
  const lastMs = readTimeCheckpoint(runtime.state(internalMountId))?.atMs;
  if (lastMs === undefined || now >= lastMs + timeCheckpointIntervalMs)
    await runtime.recordFacts(
      { facts: [toHostFactRecord(runtime, { type: 'timeCheckpointed' })], expects: [] },
      deadline,
    );
  if (lastMs !== undefined && now - lastMs > ignoredTimeGapMsMax)
    log.warn('time-gap', { from: new Date(lastMs).toISOString(), to: new Date(now).toISOString() });
  const search = findTimerSearch(runtime);
  return search.from === '' ? 0 : await wakeTimers(runtime, search, deadline);
}

interface TimerSearch {
  /** The storage key of the search's progress. */
  readonly key: string;
  /** Empty if the search is complete. */
  readonly from: string;
  readonly flag: 'isCalendar' | 'firesAfterRollback';
  readonly rollbackId: string;
}

function findTimerSearch(runtime: EngineRunner): TimerSearch {
  const read = (key: string): string => Buffer.from(runtime.state(internalMountId).get(key) ?? []).toString();
  const rewind = { key: timerSearchStorageKey, from: read(timerSearchStorageKey) };
  const rollbackId = getRollbackId(runtime);
  if (rewind.from !== '' || rollbackId === '') return { ...rewind, flag: 'isCalendar', rollbackId: '' };
  const stored = read(rollbackSearchStorageKey);
  const from = stored.startsWith(`${rollbackId} `) ? stored.slice(rollbackId.length + 1) : jobRunTimeStoragePrefix;
  return { key: rollbackSearchStorageKey, from, flag: 'firesAfterRollback', rollbackId };
}

async function wakeTimers(
  runtime: EngineRunner,
  { key, from, flag, rollbackId }: TimerSearch,
  deadline: number,
): Promise<number> {
  const mount = internalMountId;
  const prefix = jobRunTimeStoragePrefix;
  const state = runtime.state(mount);
  const expects = [{ kind: 'unchanged', mount, key, version: state.version(key) }] as const;
  const keys = await state.keys({ prefix, from, limit: timersExaminedPerRoundMax });
  const jobs: ScheduledJobId[] = [];
  let next = '';
  for (const stored of keys) {
    const slash = stored.indexOf('/', prefix.length);
    const job = { mount: stored.slice(prefix.length, slash), key: stored.slice(slash + 1) };
    const timers = findEngineForScheduledJob(runtime, job.mount)?.engine.timers ?? [];
    if (findTimerRule(timers, job.key)?.[flag] === true) jobs.push(job);
    // "0" follows "/", so the search skips the rest of a mount without such timers, such as all leases.
    next = timers.some((rule) => rule[flag] === true) ? `${stored}\0` : `${prefix}${job.mount}0`;
  }
  const facts = [toHostFactRecord(runtime, { type: 'calendarTimersWoken', jobs, next, rollbackId })];
  await runtime.recordFacts({ facts, expects }, deadline);
  return keys.length;
}
