import type { FactApplyContext } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  configKey,
  lastCopyKey,
  listVersionKeys,
  metadataKey,
  referencesKey,
  settingsKey,
  secretVersionStorageKey,
} from './keys.ts';
import { EncodedVersions } from './encoded-versions.ts';
import {
  isDeletedOrDestroyed,
  readEncodedVersions,
  readKvConfig,
  readMetadata,
  readSecretSettings,
} from './records.ts';
import {
  kvConfigCodec,
  type KvFact,
  type MetadataWritten,
  type SecretCopied,
  type SecretMetadata,
  secretMetadataCodec,
  secretSettingsCodec,
  secretVersionCodec,
  type SecretVersion,
  type SecretWritten,
  type UnversionedSecretWritten,
  type VersionsDeleted as ChangedVersions,
} from './facts.generated.ts';
import { formatVersionMetadata } from './replies.ts';
import { countRetainedVersions } from './retained-versions.ts';
import { findRotationIndexKey, findValueOrigin, hasRotation } from './rotation.ts';
import { copySourcesFactVersion, putCopySource, putLineage, removeLineage } from './lineage.ts';

/** Applies a KV fact. For `secretWritten`, returns the new version's metadata for the response. */
export function applyKvFact(state: WritableState, fact: KvFact, at: FactApplyContext): JsonObject | undefined {
  if (fact.type === 'configWritten') return applyChange(state, fact, at);

  // Any change to a secret can change when it is due for rotation, and thus its key in the rotation index.
  const oldIndexKey = findRotationIndexKey(state, fact.path);
  const result = applyChange(state, fact, at);
  const newIndexKey = findRotationIndexKey(state, fact.path);
  if (newIndexKey !== oldIndexKey) {
    if (oldIndexKey !== undefined) state.delete(oldIndexKey);
    if (newIndexKey !== undefined) state.put(newIndexKey, emptyValue);
  }
  return result;
}

function applyChange(state: WritableState, fact: KvFact, at: FactApplyContext): JsonObject | undefined {
  switch (fact.type) {
    case 'secretWritten':
      return writeSecret(state, fact, at);
    case 'versionsDeleted':
      return updateVersions(state, fact, (version) =>
        isDeletedOrDestroyed(version, at.timeMs) ? version : { ...version, deletionMs: at.timeMs },
      );
    case 'versionsUndeleted': {
      const deletionMs = computeDeletionMs(state, fact.path, at.timeMs);
      return updateVersions(state, fact, (version) => (version.isDestroyed ? version : { ...version, deletionMs }));
    }
    case 'versionsDestroyed':
      return updateVersions(state, fact, (version) => {
        deleteVersion(state, fact.path, version);
        return { ...version, isDestroyed: true };
      });
    case 'metadataWritten':
      return writeSettings(state, fact, at.timeMs);
    case 'secretRemoved':
      return removeSecret(state, fact.path);
    case 'configWritten':
      state.put(configKey, kvConfigCodec.encode(fact));
      return undefined;
    case 'unversionedSecretWritten':
      return writeOnlyVersion(state, fact, at.timeMs);
    case 'versionsImported':
      return importVersions(state, fact);
    case 'secretCopied':
      return copySecret(state, fact, at);
    default:
      return fact satisfies never;
  }
}

function writeSecret(
  state: WritableState,
  written: SecretWritten,
  { timeMs, factVersion }: FactApplyContext,
): JsonObject {
  const { path, data, author, references } = written;
  const config = readKvConfig(state);
  const settings = readSecretSettings(state, path);
  const earlier = readEncodedVersions(state, path);
  const before = earlier?.decodeWithoutVersions() ?? createMetadata(timeMs);
  const version: SecretVersion = {
    version: before.currentVersion + 1,
    createdMs: timeMs,
    deletionMs: computeDeletionMs(state, path, timeMs),
    isDestroyed: false,
    author,
    origin: hasRotation(settings)
      ? findValueOrigin(state, written, readMetadata(state, path)?.versions ?? [])
      : undefined,
    hasReferences: references !== undefined,
  };
  const retainCount = countRetainedVersions(config, settings, factVersion);
  const prunedCount = Math.max(0, (earlier?.count ?? 0) + 1 - retainCount);
  const oldest = prunedCount === 0 ? [] : (earlier?.decodeOldest(prunedCount + 1) ?? []);
  for (const old of oldest.slice(0, prunedCount)) deleteVersion(state, path, old);
  state.put(secretVersionStorageKey(path, version.version), data);
  if (references !== undefined) state.put(referencesKey(path, version.version), references);
  const after = {
    ...before,
    updatedMs: timeMs,
    currentVersion: version.version,
    oldestVersion: prunedCount === 0 ? before.oldestVersion : (oldest[prunedCount] ?? version).version,
    versions: [version],
    fieldLoss: written.fieldLoss,
  };
  putMetadata(state, path, after, earlier?.sliceFrom(prunedCount));
  return formatVersionMetadata(version, settings);
}

// Writes an unversioned secret as version 1 in the KV v2 storage layout, so that upgrading the mount to KV v2 moves no
// data.
function writeOnlyVersion(state: WritableState, written: UnversionedSecretWritten, timeMs: number): undefined {
  const version: SecretVersion = { ...secretVersionCodec.initial, version: 1, createdMs: timeMs };
  state.put(secretVersionStorageKey(written.path, version.version), written.data);
  putMetadata(state, written.path, {
    createdMs: timeMs,
    updatedMs: timeMs,
    currentVersion: version.version,
    oldestVersion: 0,
    versions: [version],
    fieldLoss: written.fieldLoss,
  });
}

// Imports do not prune old versions. The next write does, using the settings in effect at that time.
function importVersions(state: WritableState, fact: Extract<KvFact, { type: 'versionsImported' }>): undefined {
  const { path, createdMs, updatedMs, versions, oldestVersion } = fact;
  const before = readOrInitMetadata(state, path, createdMs);
  for (const { version, isDestroyed, data } of versions)
    if (!isDestroyed) state.put(secretVersionStorageKey(path, version), data);
  putMetadata(state, path, {
    createdMs,
    updatedMs,
    currentVersion: versions.at(-1)?.version ?? before.currentVersion,
    oldestVersion,
    fieldLoss: before.fieldLoss,
    versions: [
      ...before.versions,
      ...versions.map((version) => ({ ...version, origin: undefined, hasReferences: false })),
    ],
  });
}

function updateVersions(
  state: WritableState,
  update: ChangedVersions,
  transform: (version: SecretVersion) => SecretVersion,
): undefined {
  const before = readMetadata(state, update.path);
  if (before === undefined) return;
  const selected = new Set(update.versions);
  const versions = before.versions.map((version) => (selected.has(version.version) ? transform(version) : version));
  putMetadata(state, update.path, { ...before, versions });
}

function writeSettings(state: WritableState, update: MetadataWritten, timeMs: number): undefined {
  const before = readSecretSettings(state, update.path);
  const metadata = readOrInitMetadata(state, update.path, timeMs);
  const rotateByMs = update.rotateByMs ?? before.rotateByMs;
  const after = {
    maxVersions: update.maxVersions ?? before.maxVersions,
    isCasRequired: update.isCasRequired ?? before.isCasRequired,
    deleteVersionAfterSeconds: update.deleteVersionAfterSeconds ?? before.deleteVersionAfterSeconds,
    customMetadata: update.hasCustomMetadata ? update.customMetadata : before.customMetadata,
    rotationPeriodSeconds: update.rotationPeriodSeconds ?? before.rotationPeriodSeconds,
    rotateByMs,
    // The deadline covers the versions that exist when it is set. Tools write unchanged settings again, and that must
    // not extend the deadline to a version that has been rotated since.
    rotateByVersion: rotateByMs === before.rotateByMs ? before.rotateByVersion : Math.max(1, metadata.currentVersion),
  };
  state.put(settingsKey(update.path), secretSettingsCodec.encode(after));
  putMetadata(state, update.path, { ...metadata, updatedMs: timeMs });
}

function copySecret(state: WritableState, fact: SecretCopied, at: FactApplyContext): undefined {
  const { source, path } = fact;
  const copyKey = (getKey: (name: string) => string): void => {
    const stored = state.get(getKey(source));
    if (stored !== undefined) state.put(getKey(path), stored);
  };
  const metadata = readOrInitMetadata(state, source, at.timeMs);
  for (const { version, hasReferences } of metadata.versions) {
    copyKey((name) => secretVersionStorageKey(name, version));
    if (hasReferences) copyKey((name) => referencesKey(name, version));
  }
  copyKey(settingsKey);
  putMetadata(state, path, { ...metadata, fieldLoss: undefined });
  if (at.factVersion >= copySourcesFactVersion) putCopySource(state, fact, metadata);
  if (fact.isMove) applyKvFact(state, { type: 'secretRemoved', path: source }, at);
  putLineage(state, fact, at.timeMs);
  // Every copy and move depends on this key, so a log entry applies at most one of them to a mount.
  state.put(lastCopyKey, emptyValue);
}

function removeSecret(state: WritableState, path: string): undefined {
  for (const version of readMetadata(state, path)?.versions ?? []) deleteVersion(state, path, version);
  state.delete(metadataKey(path));
  state.delete(settingsKey(path));
  removeLineage(state, path);
}

function deleteVersion(state: WritableState, path: string, version: SecretVersion): void {
  for (const key of listVersionKeys(path, version)) state.delete(key);
}

function readOrInitMetadata(state: WritableState, path: string, timeMs: number): SecretMetadata {
  return readMetadata(state, path) ?? createMetadata(timeMs);
}

function createMetadata(timeMs: number): SecretMetadata {
  return { ...secretMetadataCodec.initial, createdMs: timeMs, updatedMs: timeMs };
}

/** @param earlier - Encoded versions that precede those of `metadata`. */
function putMetadata(state: WritableState, path: string, metadata: SecretMetadata, earlier?: Uint8Array): void {
  const encoded = secretMetadataCodec.encode(metadata);
  state.put(metadataKey(path), earlier === undefined ? encoded : new EncodedVersions(encoded).prepend(earlier));
}

/** Returns the time at which `delete_version_after` deletes a version that is stored at `timeMs`, or 0 for never. */
function computeDeletionMs(state: WritableState, path: string, timeMs: number): number {
  const lifetimes = [readKvConfig(state), readSecretSettings(state, path)]
    .map(({ deleteVersionAfterSeconds }) => deleteVersionAfterSeconds)
    .filter((seconds) => seconds > 0);
  return lifetimes.length === 0 ? 0 : timeMs + Math.min(...lifetimes) * 1000;
}
