import { memoise, type ReadableState } from '@lockstep/contract/state';
import {
  type KeySettings,
  keySettingsCodec,
  type KeyVersion,
  keyVersionCodec,
  type MountSettings,
  mountSettingsCodec,
} from './facts.generated.ts';
import { mountSettingsKey, settingsKey, versionKey, wrappingKeyKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;
const parseSettings = memoise((bytes) => keySettingsCodec.decode(bytes));
const parseVersion = memoise((bytes) => keyVersionCodec.decode(bytes));
const parseMountSettings = memoise((bytes) => mountSettingsCodec.decode(bytes));

/** Undefined where there is no such key. */
export function readSettings(state: PointState, name: string): KeySettings | undefined {
  const stored = state.get(settingsKey(name));
  return stored === undefined ? undefined : parseSettings(stored);
}

/** Undefined where the version isn't kept any more, or isn't there yet. */
export function readVersion(state: PointState, name: string, number: number): KeyVersion | undefined {
  const stored = state.get(versionKey(name, number));
  return stored === undefined ? undefined : parseVersion(stored);
}

/** The oldest that is kept. */
export function firstVersion(settings: KeySettings): number {
  return Math.max(settings.minAvailableVersion, 1);
}

export function readMountSettings(state: PointState): MountSettings {
  const stored = state.get(mountSettingsKey);
  return stored === undefined ? mountSettingsCodec.initial : parseMountSettings(stored);
}

/** PKCS #8; undefined until somebody has asked for it. */
export function readWrappingKey(state: PointState): Uint8Array | undefined {
  return state.get(wrappingKeyKey);
}
