// The records of a namespace's history mount. No write of one object can remove the history of another that exists.
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import {
  deletionQueueCodec,
  queuedDeletionCodec,
  type StoredVersion,
  storedVersionCodec,
  type VersionIndex,
  versionIndexCodec,
} from './facts.generated.ts';
import {
  deletedHistoryRetentionMs,
  expiryIntervalMs,
  objectHistoryBytesMax,
  removedHistoriesMax,
  versionOverheadBytes,
  versionsMax,
  versionsMin,
} from './limits.ts';

type Reader = Pick<ReadableState, 'get' | 'rewoundMs'>;

/** The key of the queue of deleted objects, and of its timer. */
export const deletionQueueKey = 'deleted';
const deletionKey = (position: number): string => `deleted/${position}`;
export const indexKey = (path: string): string => `index/${path}`;
const versionKey = (path: string, version: number): string => `version/${version}/${path}`;
const sum = (sizes: readonly number[]): number => sizes.reduce((total, size) => total + size, 0);

/** Returns an index without versions if the path has no history. */
export function readVersionIndex(state: Reader, path: string): VersionIndex {
  return versionIndexCodec.decode(state.get(indexKey(path)) ?? emptyValue);
}

export function readVersion(state: Reader, path: string, version: number): StoredVersion | undefined {
  return readTimedRecord(state, versionKey(path, version), storedVersionCodec.decode, ['timeMs']);
}

/** Stores the next version of a path, and removes its oldest ones. */
export function appendVersion(state: WritableState, path: string, stored: StoredVersion): void {
  const before = readVersionIndex(state, path);
  const encoded = storedVersionCodec.encode(stored);
  const version = before.lastVersion + 1;
  const sizes = [encoded.length + 2 * Buffer.byteLength(path) + versionOverheadBytes, ...before.sizes];
  while (sizes.length > (sum(sizes) > objectHistoryBytesMax ? versionsMin : versionsMax)) {
    sizes.pop();
    state.delete(versionKey(path, version - sizes.length));
  }
  state.put(versionKey(path, version), encoded);
  state.put(indexKey(path), versionIndexCodec.encode({ lastVersion: version, sizes }));
  if (!stored.isDeletion) return;
  const { head, tail, size } = deletionQueueCodec.decode(state.get(deletionQueueKey) ?? emptyValue);
  state.put(deletionKey(tail), queuedDeletionCodec.encode({ path, version, timeMs: stored.timeMs, size: sum(sizes) }));
  state.put(deletionQueueKey, deletionQueueCodec.encode({ head, tail: tail + 1, size: size + sum(sizes) }));
}

/**
 * Removes the histories of the objects that were deleted up to `untilMs` or exceed `bytesMax`, oldest first, and sets
 * the timer.
 */
export function trimDeletions(
  state: WritableState,
  nowMs: number,
  { untilMs = 0, bytesMax = Infinity }: { readonly untilMs?: number; readonly bytesMax?: number },
): void {
  const queue = { ...deletionQueueCodec.decode(state.get(deletionQueueKey) ?? emptyValue) };
  let nextMs: number | undefined = nowMs;
  for (let count = 0; count < removedHistoriesMax; count++) {
    const oldest = readTimedRecord(state, deletionKey(queue.head), queuedDeletionCodec.decode, ['timeMs']);
    if (oldest === undefined || (oldest.timeMs > untilMs && queue.size <= bytesMax)) {
      nextMs = oldest && Math.max(oldest.timeMs + deletedHistoryRetentionMs, untilMs && nowMs + expiryIntervalMs);
      break;
    }
    state.delete(deletionKey(queue.head++));
    queue.size -= oldest.size;
    const { lastVersion, sizes } = readVersionIndex(state, oldest.path);
    // The path has been written again.
    if (lastVersion !== oldest.version) continue;
    for (const age of sizes.keys()) state.delete(versionKey(oldest.path, lastVersion - age));
    state.delete(indexKey(oldest.path));
  }
  if (nextMs === undefined) state.delete(deletionQueueKey);
  else state.put(deletionQueueKey, deletionQueueCodec.encode(queue));
  state.wake(deletionQueueKey, nextMs);
}
