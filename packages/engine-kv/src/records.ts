import type { Expectation } from '@lockstep/contract/engine';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type KvConfig,
  kvConfigCodec,
  type SecretMetadata,
  secretMetadataCodec,
  type SecretSettings,
  secretSettingsCodec,
  type SecretVersion,
} from './facts.generated.ts';
import { configKey, metadataKey, settingsKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;
const parseMetadata = memoizeParser((bytes) => secretMetadataCodec.decode(bytes));
const parseSettings = memoizeParser((bytes) => secretSettingsCodec.decode(bytes));
const parseConfig = memoizeParser((bytes) => kvConfigCodec.decode(bytes));

/** Returns a secret's metadata, or undefined if the secret does not exist. */
export function readMetadata(state: PointState, path: string): SecretMetadata | undefined {
  const stored = state.get(metadataKey(path));
  return stored === undefined ? undefined : parseMetadata(stored);
}

export function readSecretSettings(state: PointState, path: string): SecretSettings {
  const stored = state.get(settingsKey(path));
  return stored === undefined ? secretSettingsCodec.initial : parseSettings(stored);
}

export function readKvConfig(state: PointState): KvConfig {
  const stored = state.get(configKey);
  return stored === undefined ? kvConfigCodec.initial : parseConfig(stored);
}

/** Reports whether the version is destroyed, or is soft-deleted as of `nowMs`. */
export function isDeletedOrDestroyed(version: SecretVersion, nowMs: number): boolean {
  return version.isDestroyed || (version.deletionMs > 0 && version.deletionMs <= nowMs);
}

/**
 * If the secret does not exist, returns a precondition that it is still absent when the write is applied. This stops a
 * caller with only the `create` capability from overwriting a secret that was created concurrently.
 */
export function expectNoConcurrentCreate(state: PointState, path: string): readonly Expectation[] {
  return readMetadata(state, path) === undefined ? [{ kind: 'absent', key: metadataKey(path) }] : [];
}
