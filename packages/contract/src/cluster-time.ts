// How engines deal with a cluster time that was wrong. docs/design/time.md gives the reasoning.
import type { TimeRewind } from './log.generated.ts';
import type { ReadableState } from './state.ts';
import { readCounter } from './counter.ts';

/** What the cluster knows about the reliability of `call.now`. Times are in milliseconds since the Unix epoch. */
export interface ClusterTime {
  /**
   * `call.now` without the recent gaps that a wrong clock could explain. Compare an expiry with this time before
   * deleting what cannot be recreated, such as a key or a revocation.
   * Gaps up to {@link ignoredTimeGapMsMax} are not subtracted.
   */
  readonly stableMs: number;
  /**
   * `call.now + offsetMs` is the log time, which never goes back, even in a restore.
   * Use it for sequence numbers, and for the expiry of values that only clients store.
   */
  readonly offsetMs: number;
  /** The occasions on which an operator set the time of this state back, oldest first. */
  readonly rewinds: readonly TimeRewind[];
}

/** The longest time between two of the leader's checkpoints that counts as elapsed at once. */
export const ignoredTimeGapMsMax: number = 30 * 60_000;

/** Returns the log time of a call. See {@link ClusterTime.offsetMs}. */
export function getLogTimeMs(call: {
  readonly now: number;
  readonly cluster: { readonly time: () => ClusterTime };
}): number {
  return call.now + call.cluster.time().offsetMs;
}

/**
 * Reads a record, and moves its `timeFields` back by the rewinds since it was written. The record then keeps the
 * remaining lifetime that it had before a rewind, as timers and `StateRollback.timeMs` do.
 * Handlers and `apply` must both use it.
 *
 * @example
 * const invite = readTimedRecord(state, key, inviteCodec.decode, ['expiresMs']);
 */
export function readTimedRecord<Field extends string, T extends Readonly<Record<Field, number>>>(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  key: string,
  decode: (bytes: Uint8Array) => T,
  timeFields: readonly Field[],
): T | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : shiftFieldsBack(decode(stored), timeFields, state.rewoundMs(key));
}

/** Applies {@link shiftTimeBack} to each of `timeFields`. Returns `record` itself if `byMs` is 0. */
export function shiftFieldsBack<Field extends string, T extends Readonly<Record<Field, number>>>(
  record: T,
  timeFields: readonly Field[],
  byMs: number,
): T {
  if (byMs === 0) return record;
  return { ...record, ...Object.fromEntries(timeFields.map((field) => [field, shiftTimeBack(record[field], byMs)])) };
}

/**
 * Returns the milliseconds of the rewinds that followed the write of a value with the version `written`, or 0 if it is
 * absent.
 */
export function sumRewindsSince(rewinds: readonly TimeRewind[], written: number): number {
  if (written === 0) return 0;
  return rewinds.reduce((sum, { version, fromMs, toMs }) => (written <= version ? sum + fromMs - toMs : sum), 0);
}

/** Moves a stored timestamp back by `byMs`. The value 0, which means "never", is neither changed nor produced. */
export function shiftTimeBack(timeMs: number, byMs: number): number {
  return timeMs === 0 ? 0 : Math.max(1, timeMs - byMs);
}

/**
 * Key of the counter that {@link readTotalRewoundMs} reads. Only the token store and the server's own mount have it.
 */
export const totalRewoundStorageKey = 'rewound';

/**
 * Returns the sum of all rewinds of a state, in milliseconds. An index that is ordered by time stores each time plus
 * this sum, so that a rewind moves all of its entries with one write.
 */
export function readTotalRewoundMs(state: Pick<ReadableState, 'get'>): number {
  return readCounter(state.get(totalRewoundStorageKey));
}
