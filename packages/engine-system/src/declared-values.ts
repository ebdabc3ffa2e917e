// Each namespace's system mount holds the hashes of the write-only values that `lockstep apply` has declared. They are
// stored by mount ID, so they follow a mount that moves.
import type { ReadableState } from '@lockstep/contract/state';
import { type DeclaredValues, declaredValuesCodec } from './facts.generated.ts';

export const declaredValuesFactVersion = 15;
export const declaredValuesPrefix = 'declared/';

/** @param path - The object's canonical path, relative to its mount. */
export function declaredValuesKey(mountId: string, path: string): string {
  return `${declaredValuesPrefix}${mountId}/${path}`;
}

/** Returns the record of an object, or undefined if `apply` has recorded nothing for it. */
export function readDeclaredValues(
  system: Pick<ReadableState, 'get'>,
  { mount, path }: Pick<DeclaredValues, 'mount' | 'path'>,
): DeclaredValues | undefined {
  const stored = system.get(declaredValuesKey(mount, path));
  return stored === undefined ? undefined : declaredValuesCodec.decode(stored);
}
