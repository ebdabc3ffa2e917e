import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import { systemFacts } from './facts.generated.ts';
import { factVersionStorageKey } from './keys.ts';

/** Fact version to assume if the cluster has not stored one. */
const firstFactVersion = 1;

/**
 * Returns the cluster's active fact version: the newest format that may be written to the log. It is raised only once
 * every member supports the new format.
 */
export function readFactVersion(state: Pick<ReadableState, 'get'>): number {
  const stored = state.get(factVersionStorageKey);
  return stored === undefined ? firstFactVersion : readCounter(stored);
}

/**
 * Encodes the log record that activates a new fact version (log format). It has no effect unless the version is higher
 * than the current one.
 */
export function encodeFactVersionUpgrade(version: number): Buffer {
  return systemFacts.encode({ type: 'factVersionRaised', version });
}

export function encodeFactVersion(version: number): Uint8Array {
  return encodeCounter(version);
}
