import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import { oldestFactVersion } from '@lockstep/contract/fact-version';
import type { ReadableState } from '@lockstep/contract/state';
import { systemFacts } from './facts.generated.ts';
import { factVersionStorageKey } from './keys.ts';

/**
 * Returns the cluster's active fact version: the newest format that may be written to the log. It is raised only once
 * every member supports the new format. Before the bootstrap entry is applied, the result is `oldestFactVersion`.
 */
export function readFactVersion(state: Pick<ReadableState, 'get'>): number {
  return readStoredFactVersion(state) ?? oldestFactVersion;
}

/** Returns the fact version in the state. It is absent before the bootstrap entry, and may be absent at version 1. */
export function readStoredFactVersion(state: Pick<ReadableState, 'get'>): number | undefined {
  const stored = state.get(factVersionStorageKey);
  return stored === undefined ? undefined : readCounter(stored);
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
