import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import { systemFacts } from './facts.generated.ts';
import { factVersionKey } from './keys.ts';

/** Fact version of clusters that were created before the version was stored. */
const firstFactVersion = 1;

/**
 * Returns the active fact version. Handlers record no newer facts. It is raised only once every member supports the new
 * version.
 */
export function readFactVersion(state: Pick<ReadableState, 'get'>): number {
  const stored = state.get(factVersionKey);
  return stored === undefined ? firstFactVersion : readCounter(stored);
}

/** Encodes the fact that raises the fact version. Apply ignores a version lower than the current one. */
export function raiseFactVersion(version: number): Buffer {
  return systemFacts.encode({ type: 'factVersionRaised', version });
}

export function encodeFactVersion(version: number): Uint8Array {
  return encodeCounter(version);
}
