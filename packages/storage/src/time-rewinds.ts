import { sumRewindsSince } from '@lockstep/contract/cluster-time';
import { type TimeRewinds, timeRewindsCodec } from '@lockstep/contract/log.generated';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';

/** Key of the rewinds of the cluster time, in the server's own mount. */
export const rewindsStorageKey = 'time-rewinds';

const parseRewinds = memoizeParser((bytes) => timeRewindsCodec.decode(bytes));

/** Reads the rewinds from the state of the server's own mount. */
export function readStoredRewinds(host: Pick<ReadableState, 'get'>): TimeRewinds {
  const stored = host.get(rewindsStorageKey);
  return stored === undefined ? timeRewindsCodec.initial : parseRewinds(stored);
}

/** Implements `ReadableState.rewoundMs`. Calls `readVersion` only if the time was ever set back. */
export function readRewoundMs(host: Pick<ReadableState, 'get'>, readVersion: () => number): number {
  const { rewinds } = readStoredRewinds(host);
  return rewinds.length === 0 ? 0 : sumRewindsSince(rewinds, readVersion());
}
