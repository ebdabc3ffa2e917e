// The replicated records of the cluster time: its gaps and its rewinds. See features/cluster/time/feature.ts.
import { ignoredTimeGapMsMax, readTotalRewoundMs, totalRewoundStorageKey } from '@lockstep/contract/cluster-time';
import { encodeCounter } from '@lockstep/contract/counter';
import {
  type TimeCheckpoint,
  timeCheckpointCodec,
  type TimeGap,
  type TimeRewinds,
  timeRewindsCodec,
} from '@lockstep/contract/log.generated';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { getJobRunTime, jobRunTimeStoragePrefix, setJobRunTime } from '@lockstep/storage/schedule-index';
import type { LogEntryWriteBuffer } from '@lockstep/storage/state-db';
import { readStoredRewinds, rewindsStorageKey } from '@lockstep/storage/time-rewinds';
import type { HostFact } from './facts.generated.ts';

/** How long the cluster must run before a gap in its time counts as elapsed. An alert on Friday is read on Monday. */
const timeStabilizationMs = 72 * 3_600_000;
/** Maximum number of gaps in the checkpoint. The newest two are then merged, which only delays deletions. */
const timeGapsMax = 64;

type State = Pick<ReadableState, 'get'>;

/** The cluster time of a log entry, and the log time's lead over it. */
export interface EntryTime {
  readonly timeMs: number;
  readonly timeOffsetMs: number;
}

const checkpointStorageKey = 'time-checkpoint';
/** Holds the position of the search for calendar timers, from a rewind until the search is complete. */
export const timerSearchStorageKey = 'time-timer-search';
/** Storage key of the same search after a rollback. Its value is the rollback's ID, a space and the position. */
export const rollbackSearchStorageKey = 'rollback-timer-search';

const parseCheckpoint = memoizeParser((bytes) => timeCheckpointCodec.decode(bytes));

/** Returns the state's rewinds and the current offset. A restore sets an offset that is at least the snapshot's. */
export function readTimeRewinds(internal: State, restored: { readonly timeOffsetMs: number } | undefined): TimeRewinds {
  const record = readStoredRewinds(internal);
  const offsetMs = restored?.timeOffsetMs ?? 0;
  return offsetMs > record.offsetMs ? { ...record, offsetMs } : record;
}

export function readTimeCheckpoint(internal: State): TimeCheckpoint | undefined {
  const stored = internal.get(checkpointStorageKey);
  return stored === undefined ? undefined : parseCheckpoint(stored);
}

/** Returns the gaps that do not count as elapsed at `nowMs`, including one that the leader has not recorded yet. */
export function listTimeGaps(internal: State, nowMs: number): readonly TimeGap[] {
  const { atMs = nowMs, gaps = [] } = readTimeCheckpoint(internal) ?? {};
  const elapsedMs = Math.max(0, nowMs - atMs);
  if (elapsedMs <= ignoredTimeGapMsMax)
    return gaps.map((gap) => ({ ...gap, waitMs: gap.waitMs - elapsedMs })).filter(({ waitMs }) => waitMs > 0);
  const lengthMs = elapsedMs + sumTimeGaps(gaps.slice(timeGapsMax - 1));
  return [...gaps.slice(0, timeGapsMax - 1), { lengthMs, waitMs: timeStabilizationMs }];
}

export function sumTimeGaps(gaps: readonly TimeGap[]): number {
  return gaps.reduce((sum, { lengthMs }) => sum + lengthMs, 0);
}

export function applyTimeFact(
  writer: LogEntryWriteBuffer,
  fact: Extract<HostFact, { readonly type: 'timeCheckpointed' | 'timeRewound' | 'calendarTimersWoken' }>,
  at: EntryTime,
): undefined {
  const internal = writer.mount(internalMountId);
  switch (fact.type) {
    case 'timeCheckpointed':
      internal.put(
        checkpointStorageKey,
        timeCheckpointCodec.encode({ atMs: at.timeMs, gaps: listTimeGaps(internal, at.timeMs) }),
      );
      return undefined;
    case 'timeRewound':
      return rewind(writer, fact.byMs, at);
    case 'calendarTimersWoken':
      for (const job of fact.jobs)
        if (getJobRunTime(internal, job) !== undefined) setJobRunTime(internal, job, at.timeMs);
      if (fact.rollbackId !== '')
        internal.put(rollbackSearchStorageKey, Buffer.from(`${fact.rollbackId} ${fact.next}`));
      else if (fact.next === '') internal.delete(timerSearchStorageKey);
      else internal.put(timerSearchStorageKey, Buffer.from(fact.next));
      return undefined;
    default:
      return fact satisfies never;
  }
}

function rewind(writer: LogEntryWriteBuffer, byMs: number, { timeMs: fromMs, timeOffsetMs }: EntryTime): undefined {
  const internal = writer.mount(internalMountId);
  const toMs = fromMs - byMs;
  const total = encodeCounter(readTotalRewoundMs(internal) + byMs);
  for (const mount of [internalMountId, clusterMounts.token]) writer.mount(mount).put(totalRewoundStorageKey, total);
  const version = writer.version(internalMountId, totalRewoundStorageKey);
  const rewinds = [...readTimeRewinds(internal, undefined).rewinds, { version, fromMs, toMs }];
  internal.put(rewindsStorageKey, timeRewindsCodec.encode({ offsetMs: timeOffsetMs + byMs, rewinds }));
  const gaps = shortenGaps(listTimeGaps(internal, fromMs), byMs);
  internal.put(checkpointStorageKey, timeCheckpointCodec.encode({ atMs: toMs, gaps }));
  internal.put(timerSearchStorageKey, Buffer.from(jobRunTimeStoragePrefix));
}

/** Removes `byMs` from the oldest gaps. It is unknown which gap was the error, and the newest ones wait longest. */
function shortenGaps(gaps: readonly TimeGap[], byMs: number): readonly TimeGap[] {
  let leftMs = byMs;
  return gaps.flatMap((gap) => {
    const lengthMs = gap.lengthMs - leftMs;
    leftMs = Math.max(0, -lengthMs);
    return lengthMs > 0 ? [{ ...gap, lengthMs }] : [];
  });
}
