// Stores the result of a fetch that left the bundle unchanged.
// It has its own record, because a source can be hundreds of KiB.
// `key` is the storage key of the record that holds the source. The refresh timer and the API path have the same key.
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type BundleCheck, bundleCheckCodec, type BundleSource } from './bundle-source.generated.ts';

const getCheckKey = (key: string): string => `checked/${key}`;

/** Returns the stored `source` with the times and the error of its latest fetch. */
export function withLatestCheck(state: ReadableState, key: string, source: BundleSource): BundleSource {
  const stored = state.get(getCheckKey(key));
  if (stored === undefined) return source;
  const { fetchedMs, refreshMs, lastError } = bundleCheckCodec.decode(stored);
  return { ...source, fetchedMs, refreshMs, lastError };
}

export function applyBundleCheck(state: WritableState, check: BundleCheck): undefined {
  state.put(getCheckKey(check.key), bundleCheckCodec.encode(check));
  scheduleRefresh(state, check.key, check);
}

/** Sets the timer and the condition of a source that was written, or clears them if `source` is undefined. */
export function resetBundleCheck(state: WritableState, key: string, source: BundleSource | undefined): undefined {
  state.delete(getCheckKey(key));
  scheduleRefresh(state, key, source);
}

function scheduleRefresh(state: WritableState, key: string, latest: BundleCheck | BundleSource | undefined): void {
  state.wake(key, latest?.refreshMs || undefined);
  state.setCondition(key, latest?.lastError ? 'bundle-refresh-failed' : undefined);
}
