import { shiftFieldsBack } from '@lockstep/contract/cluster-time';
import { assert } from '@lockstep/contract/errors';
import type { References } from '@lockstep/contract/field-references';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { ignoreUpdates } from '@lockstep/contract/read-set';
import {
  type KvConfig,
  kvConfigCodec,
  type SecretMetadata,
  secretMetadataCodec,
  type SecretSettings,
  secretSettingsCodec,
  type SecretVersion,
} from './facts.generated.ts';
import { EncodedVersions } from './encoded-versions.ts';
import { configKey, metadataKey, referencesKey, settingsKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;
const parseMetadata = memoizeParser((bytes) => secretMetadataCodec.decode(bytes));
const parseSettings = memoizeParser((bytes) => secretSettingsCodec.decode(bytes));
const parseConfig = memoizeParser((bytes) => kvConfigCodec.decode(bytes));

/** Returns a secret's metadata, or undefined if the secret does not exist. */
export function readMetadata(state: PointState, path: string): SecretMetadata | undefined {
  const stored = state.get(metadataKey(path));
  if (stored === undefined) return undefined;
  const metadata = parseMetadata(stored);
  const rewoundMs = state.rewoundMs(metadataKey(path));
  if (rewoundMs === 0) return metadata;
  return { ...metadata, versions: metadata.versions.map((one) => shiftFieldsBack(one, ['deletionMs'], rewoundMs)) };
}

/** Like `readMetadata`, for a caller that needs few of the versions. */
export function readEncodedVersions(state: PointState, path: string): EncodedVersions | undefined {
  const key = metadataKey(path);
  const stored = state.get(key);
  if (stored === undefined) return undefined;
  const shifted = state.rewoundMs(key) === 0 ? undefined : readMetadata(state, path);
  return new EncodedVersions(shifted === undefined ? stored : secretMetadataCodec.encode(shifted));
}

/** Returns the references of a version that is not destroyed. */
export function readReferences(state: PointState, path: string, version: SecretVersion): References {
  if (!version.hasReferences) return {};
  const stored = state.get(referencesKey(path, version.version));
  assert(stored !== undefined, 'a version that is not destroyed must have its references');
  return JSON.parse(Buffer.from(stored).toString('utf8'));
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

/** Reports whether a secret exists. The decision does not conflict with a concurrent write of a new version. */
export function hasSecret(state: ReadableState, path: string): boolean {
  return ignoreUpdates(state, 'apply finds the versions that the fact affects').version(metadataKey(path)) > 0;
}
