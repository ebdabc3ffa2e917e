import type { Expect } from '@lockstep/contract/engine';
import { memoise, type ReadableState } from '@lockstep/contract/state';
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
const parseMetadata = memoise((bytes) => secretMetadataCodec.decode(bytes));
const parseSettings = memoise((bytes) => secretSettingsCodec.decode(bytes));
const parseConfig = memoise((bytes) => kvConfigCodec.decode(bytes));

/** Undefined where there is no such secret. */
export function readMetadata(state: PointState, path: string): SecretMetadata | undefined {
  const stored = state.get(metadataKey(path));
  return stored === undefined ? undefined : parseMetadata(stored);
}

export function readSettings(state: PointState, path: string): SecretSettings {
  const stored = state.get(settingsKey(path));
  return stored === undefined ? secretSettingsCodec.initial : parseSettings(stored);
}

export function readKvConfig(state: PointState): KvConfig {
  const stored = state.get(configKey);
  return stored === undefined ? kvConfigCodec.initial : parseConfig(stored);
}

/** Whether the version can't be read at `nowMs`. */
export function isGone(version: SecretVersion, nowMs: number): boolean {
  return version.isDestroyed || (version.deletionMs > 0 && version.deletionMs <= nowMs);
}

/** Who may only create must not change what another made meanwhile: a secret that is new when a write is decided must be so still. */
export function expectsNew(state: PointState, path: string): readonly Expect[] {
  return readMetadata(state, path) === undefined ? [{ kind: 'absent', key: metadataKey(path) }] : [];
}
