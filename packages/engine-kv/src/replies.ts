import { goDuration } from '@lockstep/contract/duration';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { SecretMetadata, SecretSettings, SecretVersion } from './facts.generated.ts';

/** Formats a version's metadata as it appears in Vault's read and write responses. */
export function versionReply(version: SecretVersion, settings: SecretSettings): JsonObject {
  return { ...versionTimes(version), custom_metadata: customMetadataReply(settings), version: version.version };
}

export function metadataReply(metadata: SecretMetadata, settings: SecretSettings): JsonObject {
  return {
    cas_required: settings.isCasRequired,
    created_time: rfc3339(metadata.createdMs),
    current_version: metadata.currentVersion,
    custom_metadata: customMetadataReply(settings),
    delete_version_after: goDuration(settings.deleteVersionAfterSeconds),
    max_versions: settings.maxVersions,
    oldest_version: metadata.oldestVersion,
    updated_time: rfc3339(metadata.updatedMs),
    versions: Object.fromEntries(metadata.versions.map((one) => [String(one.version), versionTimes(one)])),
  };
}

/** Builds a scan response. As in OpenBao, an empty scan succeeds, whereas an empty list returns 404. */
export function scanReply(names: readonly string[]): Reply {
  return { data: names.length === 0 ? {} : { keys: names } };
}

/** Creates the 404 without a message that Vault returns for a missing secret or version. */
export function nothingThere(): LockstepError {
  return new LockstepError('not-found', '');
}

/** Creates the 404 for a deleted or destroyed version. It includes the metadata, as Vault's clients expect. */
export function versionGone(reply: JsonObject): LockstepError {
  return new LockstepError('not-found', '', { replyBody: reply });
}

function versionTimes(version: SecretVersion): JsonObject {
  return {
    created_time: rfc3339(version.createdMs),
    deletion_time: version.deletionMs === 0 ? '' : rfc3339(version.deletionMs),
    destroyed: version.isDestroyed,
  };
}

function customMetadataReply(settings: SecretSettings): JsonObject | null {
  if (settings.customMetadata.length === 0) return null;
  return Object.fromEntries(settings.customMetadata.map(({ key, value }) => [key, value]));
}

/** Formats a time as RFC 3339. It does not read the clock, so it is safe to use in apply. */
function rfc3339(ms: number): string {
  return new Date(ms).toISOString();
}
