import { internalMountId } from '@lockstep/storage/mounts';
import { jobRunTimeStoragePrefix, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import { readTimeCheckpoint, timerSearchStorageKey } from '../../apply/cluster-time.ts';
import { timeCheckpointIntervalMs, timersExaminedPerRoundMax } from '../../limits.ts';
import type { EngineRunner } from '../../request/runtime-interfaces.ts';
import { findEngineForScheduledJob } from '../../request/resolve-mount.ts';
import { toHostFactRecord } from '../cleanup/sweep-mounts.ts';
import { ignoredTimeGapMsMax } from '@lockstep/contract/cluster-time';
import { findTimerRule } from '@lockstep/contract/scheduled-job';
import type { Logger } from '../../telemetry/log.ts';

/**
 * Records a checkpoint of the cluster time if one is due, and wakes one batch of calendar timers after a rewind.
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
  return await wakeCalendarTimers(runtime, deadline);
}

async function wakeCalendarTimers(runtime: EngineRunner, deadline: number): Promise<number> {
  const [mount, key, prefix] = [internalMountId, timerSearchStorageKey, jobRunTimeStoragePrefix];
  const state = runtime.state(mount);
  const from = state.get(key);
  if (from === undefined) return 0;
  const expects = [{ kind: 'unchanged', mount, key, version: state.version(key) }] as const;
  const keys = await state.keys({ prefix, from: Buffer.from(from).toString(), limit: timersExaminedPerRoundMax });
  const jobs: ScheduledJobId[] = [];
  let next = '';
  for (const stored of keys) {
    const slash = stored.indexOf('/', prefix.length);
    const job = { mount: stored.slice(prefix.length, slash), key: stored.slice(slash + 1) };
    const timers = findEngineForScheduledJob(runtime, job.mount)?.engine.timers ?? [];
    if (findTimerRule(timers, job.key)?.isCalendar === true) jobs.push(job);
    // "0" follows "/", so the search skips the rest of a mount without calendar timers, such as all leases.
    next = timers.some((rule) => rule.isCalendar === true) ? `${stored}\0` : `${prefix}${job.mount}0`;
  }
  const facts = [toHostFactRecord(runtime, { type: 'calendarTimersWoken', jobs, next })];
  await runtime.recordFacts({ facts, expects }, deadline);
  return keys.length;
}
