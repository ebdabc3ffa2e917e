import { LockstepError } from '@lockstep/contract/errors';
import { yieldToEventLoop } from '@lockstep/contract/work-budget';
import { eventLoopBlockingMicrosecondsMax } from './limits.ts';

/** Maximum processing time for a batch. Matches the usual client timeout. */
const batchTimeoutMs = 60_000;

/**
 * Maps items in order, periodically yielding to the event loop. Throws `deadline-exceeded` on abort or after
 * `batchTimeoutMs`.
 */
export async function mapWithDeadline<T, R>(
  signal: AbortSignal,
  items: readonly T[],
  mapItem: (item: T) => R | Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  const startedMs = performance.now();
  let turnStartedMs = startedMs;
  for (const item of items) {
    const nowMs = performance.now();
    if (signal.aborted || nowMs - startedMs > batchTimeoutMs)
      throw new LockstepError(
        'deadline-exceeded',
        `the request was aborted after ${results.length} items; send a smaller batch`,
      );
    if ((nowMs - turnStartedMs) * 1_000 > eventLoopBlockingMicrosecondsMax) {
      await yieldToEventLoop();
      turnStartedMs = performance.now();
    }
    results.push(await mapItem(item));
  }
  return results;
}
