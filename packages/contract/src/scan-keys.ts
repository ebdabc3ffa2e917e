import type { ReadableState } from './state.ts';
import { yieldIfTimeSliceElapsed } from './base/work-budget.ts';

/** Number of keys per range read. */
const keysPerRead = 500;

/**
 * Yields the keys with a prefix in byte order, starting at the full key `from`. Yields to the event loop every few
 * milliseconds, including the time that the consumer takes. A key may be deleted before the consumer reads it.
 */
export async function* scanKeys(
  state: Pick<ReadableState, 'keys'>,
  prefix: string,
  from: string = prefix,
): AsyncGenerator<string> {
  const pacer = { yieldedAtMs: performance.now() };
  for (let next = from; ;) {
    const keys = await state.keys({ prefix, from: next, limit: keysPerRead });
    for (const key of keys) {
      await yieldIfTimeSliceElapsed(pacer);
      yield key;
    }
    if (keys.length < keysPerRead) return;
    next = `${keys.at(-1)}\0`;
  }
}

/** Returns every key with a prefix in byte order, without the prefix. Other requests run meanwhile. */
export async function listAllNames(state: Pick<ReadableState, 'keys'>, prefix: string): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const key of scanKeys(state, prefix)) names.push(key.slice(prefix.length));
  return names;
}
