import { formatGoDuration } from '@lockstep/contract/duration';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { getReportedAuthor } from './author.ts';
import type { SecretMetadata, SecretSettings, SecretVersion } from './facts.generated.ts';
import { findRotationDueMs } from './rotation.ts';

/** Formats a version's metadata as it appears in Vault's read and write responses. */
export function formatVersionMetadata(version: SecretVersion, settings: SecretSettings): JsonObject {
  return { ...formatVersionStatus(version), custom_metadata: formatCustomMetadata(settings), version: version.version };
}

export function formatSecretMetadata(metadata: SecretMetadata, settings: SecretSettings): JsonObject {
  return {
    cas_required: settings.isCasRequired,
    created_time: formatTimestamp(metadata.createdMs),
    current_version: metadata.currentVersion,
    custom_metadata: formatCustomMetadata(settings),
    delete_version_after: formatGoDuration(settings.deleteVersionAfterSeconds),
    max_versions: settings.maxVersions,
    oldest_version: metadata.oldestVersion,
    updated_time: formatTimestamp(metadata.updatedMs),
    versions: Object.fromEntries(
      metadata.versions.map((one) => [String(one.version), { ...formatVersionStatus(one), ...formatAuthor(one) }]),
    ),
    ...formatRotation(settings, findRotationDueMs(metadata, settings)),
  };
}

function formatAuthor(written: SecretVersion): JsonObject {
  const author = getReportedAuthor(written);
  if (author === undefined) return {};
  const { actor, entityId, name } = author;
  const operation = written.version === 1 ? 'create' : author.operation;
  return {
    created_by: {
      actor,
      operation,
      ...(entityId === '' ? {} : { entity_id: entityId }),
      ...(name === '' ? {} : { name }),
    },
  };
}

/** Vault has none of these fields, so they are omitted unless they are set. */
function formatRotation({ rotationPeriodSeconds, rotateByMs }: SecretSettings, dueMs: number | undefined): JsonObject {
  return {
    ...(rotationPeriodSeconds === 0 ? {} : { rotation_period: formatGoDuration(rotationPeriodSeconds) }),
    ...(rotateByMs === 0 ? {} : { rotate_by: formatTimestamp(rotateByMs).slice(0, 10) }),
    ...(dueMs === undefined ? {} : { next_rotation_time: formatTimestamp(dueMs) }),
  };
}

/** Builds a scan response. As in OpenBao, an empty scan succeeds, whereas an empty list returns 404. */
export function buildRecursiveListReply(names: readonly string[]): Reply {
  return { data: names.length === 0 ? {} : { keys: names } };
}

/** Creates the 404 without a message that Vault returns for a missing secret or version. */
export function createNotFoundError(): LockstepError {
  return new LockstepError('not-found', '');
}

/** Creates the 404 for a deleted or destroyed version. It includes the metadata, as Vault's clients expect. */
export function createDeletedVersionError(reply: JsonObject): LockstepError {
  return new LockstepError('not-found', '', { replyBody: reply });
}

function formatVersionStatus(version: SecretVersion): JsonObject {
  return {
    created_time: formatTimestamp(version.createdMs),
    deletion_time: version.deletionMs === 0 ? '' : formatTimestamp(version.deletionMs),
    destroyed: version.isDestroyed,
  };
}

function formatCustomMetadata(settings: SecretSettings): JsonObject | null {
  if (settings.customMetadata.length === 0) return null;
  return Object.fromEntries(settings.customMetadata.map(({ key, value }) => [key, value]));
}

/** Formats milliseconds since the Unix epoch as an RFC 3339 timestamp. */
function formatTimestamp(ms: number): string {
  return new Date(ms).toISOString();
}
