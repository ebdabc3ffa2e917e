import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import {
  type KeySettings,
  keySettingsCodec,
  type KeyVersion,
  keyVersionCodec,
  type MountSettings,
  mountSettingsCodec,
} from './facts.generated.ts';
import { mountSettingsStorageKey, keySettingsStorageKey, keyVersionStorageKey, wrappingKeyStorageKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;
const parseSettings = memoizeParser((bytes) => keySettingsCodec.decode(bytes));
const parseVersion = memoizeParser((bytes) => keyVersionCodec.decode(bytes));
const parseMountSettings = memoizeParser((bytes) => mountSettingsCodec.decode(bytes));

/** Returns a key's settings, or undefined if the key does not exist. */
export function readKeySettings(state: PointState, name: string): KeySettings | undefined {
  const stored = state.get(keySettingsStorageKey(name));
  return stored === undefined ? undefined : parseSettings(stored);
}

/** Returns a key version, or undefined if it was trimmed or does not exist. */
export function readKeyVersion(state: PointState, name: string, number: number): KeyVersion | undefined {
  const stored = state.get(keyVersionStorageKey(name, number));
  return stored === undefined ? undefined : parseVersion(stored);
}

/** Returns the number of the oldest stored version. */
export function getOldestVersion(settings: KeySettings): number {
  return Math.max(settings.minAvailableVersion, 1);
}

export function readMountSettings(state: PointState): MountSettings {
  const stored = state.get(mountSettingsStorageKey);
  return stored === undefined ? mountSettingsCodec.initial : parseMountSettings(stored);
}

/** Returns the wrapping key in PKCS #8, or undefined if it has not been generated yet. */
export function readWrappingKey(state: PointState): Uint8Array | undefined {
  return state.get(wrappingKeyStorageKey);
}

/** Returns the time of a key's next automatic rotation, or undefined if it has no period. */
export function findNextRotationMs(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  name: string,
  settings: KeySettings,
): number | undefined {
  const latest = settings.autoRotateSeconds === 0 ? undefined : readKeyVersion(state, name, settings.latestVersion);
  const rewoundMs = state.rewoundMs(keyVersionStorageKey(name, settings.latestVersion));
  return latest && shiftTimeBack(latest.createdMs + settings.autoRotateSeconds * 1_000, rewoundMs);
}
