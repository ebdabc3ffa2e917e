// The rules by which certificate authorities survive a wrong cluster time.
// Times are in milliseconds since the Unix epoch.
// docs/design/time.md gives the reasoning.
import type { Call } from '@lockstep/contract/engine';

/**
 * Maximum time for which the key of an expired CA is kept. It covers clock errors that the stable time does not detect.
 */
const expiredCaRetentionMsMax = 24 * 3600_000;
/**
 * Maximum number of expired CAs that a mount keeps. Short-lived CAs would otherwise fill it while the stable time is
 * behind.
 */
export const expiredCasMax = 32;
/**
 * Time after a rewind for which a CA that is dated in the future is kept, because the rewind may have been the error.
 */
const misdatedCaRetentionMs = 7 * 24 * 3600_000;
/** Interval at which a pending deletion checks whether the stable time has caught up. */
const stableTimeCheckIntervalMs = 3600_000;

export type CaClock = Pick<Call, 'now' | 'cluster'>;

/** Reports whether a certificate is not valid yet, but was before the cluster time was set back. */
export const isMisdated = ({ now, cluster }: CaClock, notBeforeMs: number): boolean =>
  notBeforeMs > now && cluster.time().rewinds.some(({ fromMs }) => notBeforeMs <= fromMs);

/**
 * Returns the cluster time of the last rollback or rewind, or 0.
 * Either can change what a mount publishes without a fact.
 */
export const getLastResetMs = ({ cluster }: Pick<Call, 'cluster'>): number =>
  Math.max(cluster.rollback().timeMs, cluster.time().rewinds.at(-1)?.toMs ?? 0);

/**
 * Returns the sequence number for a change at `changedMs`, or for the last rollback or rewind if that is later.
 * It is a log time.
 */
export const toSequence = (call: Pick<Call, 'cluster'>, changedMs = 0): number =>
  Math.max(changedMs, getLastResetMs(call)) + call.cluster.time().offsetMs;

/**
 * Limits the time of a past event, which is stored at `key`, to the time of each rewind since. Events keep their order.
 */
export function clampToRewinds(
  { state, cluster }: Pick<Call, 'state' | 'cluster'>,
  key: string,
  timeMs: number,
): number {
  return cluster
    .time()
    .rewinds.reduce((ms, { version, toMs }) => (ms > toMs && state.version(key) <= version ? toMs : ms), timeMs);
}

/** A CA that does not sign any more. */
export interface UnusedCa {
  readonly endMs: number;
  readonly isMisdated: boolean;
}

/**
 * Selects the CAs whose keys may be deleted: those that expired a while before the stable time, and those that are
 * still misdated long after the last rewind.
 *
 * @param ttlMs - The lifetime of the mount's CAs. A short one shortens the retention.
 * @returns The CAs to delete now, and the future cluster times at which to plan again.
 */
export function planCaDeletion<Ca extends UnusedCa>(
  { now, cluster }: CaClock,
  cas: readonly Ca[],
  ttlMs: number,
): { readonly deletable: readonly Ca[]; readonly dueTimesMs: readonly number[] } {
  const { stableMs, rewinds } = cluster.time();
  const getWaitMs = (ca: Ca): number =>
    Math.min(
      ca.endMs + Math.min(ttlMs, expiredCaRetentionMsMax),
      ca.isMisdated ? (rewinds.at(-1)?.toMs ?? now) + misdatedCaRetentionMs : Infinity,
    ) - stableMs;
  // The oldest CAs precede the first gap, and the newest precede a recent one.
  const excess = cas
    .filter((ca) => ca.endMs <= now && getWaitMs(ca) > 0)
    .toSorted((a, b) => a.endMs - b.endMs)
    .slice(expiredCasMax / 2, -expiredCasMax / 2);
  const isDeletable = (ca: Ca): boolean => getWaitMs(ca) <= 0 || excess.includes(ca);
  const getDueMs = (ca: Ca): number =>
    ca.endMs > now && !ca.isMisdated
      ? ca.endMs
      : now + Math.min(getWaitMs(ca), stableMs < now ? stableTimeCheckIntervalMs : Infinity);
  return { deletable: cas.filter(isDeletable), dueTimesMs: cas.filter((ca) => !isDeletable(ca)).map(getDueMs) };
}
