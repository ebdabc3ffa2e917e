import type { Call, Decision } from '@lockstep/contract/engine';
import type { SecretRevision, Validator } from '@lockstep/contract/secret-revision';
import { assert } from '@lockstep/contract/errors';
import type { References } from '@lockstep/contract/field-references';
import type { JsonObject } from '@lockstep/contract/json';
import type { KvFact, SecretVersion, SecretSettings } from './facts.generated.ts';
import { secretVersionStorageKey } from './keys.ts';
import { isDeletedOrDestroyed, readMetadata, readReferences, readSecretSettings } from './records.ts';
import { createNotFoundError, createDeletedVersionError, formatVersionMetadata } from './replies.ts';
import { decodeSecret, extractSubkeys } from './secret-json.ts';
import { requireSecretPath } from './secret-path.ts';

interface VersionRequest {
  readonly path: string;
  readonly version: number;
  readonly replyName: 'data' | 'subkeys' | undefined;
}

interface LocatedVersion {
  readonly path: string;
  readonly version: SecretVersion;
  /** The key of the version's data. */
  readonly key: string;
  readonly revision: SecretRevision;
}

interface FoundVersion {
  readonly version: number;
  readonly data: JsonObject;
  readonly metadata: JsonObject;
  readonly revision: SecretRevision;
}

/**
 * Reads a version of a secret; version 0 means the latest.
 *
 * @throws {LockstepError} `not-found` if the version is missing, deleted or destroyed. In the last two cases the
 * error's body is `{ [replyName]: null, metadata }`, or only the metadata if `replyName` is undefined.
 */
export function requireSecretVersion(call: Call, request: VersionRequest): FoundVersion {
  const { path, version, key, revision } = locateVersion(call, request);
  const stored = call.state.get(key);
  assert(stored !== undefined, 'a version that is not destroyed must have data');
  const metadata = formatVersionMetadata(version, readVisibleSettings(call, path, request));
  return { version: version.version, data: decodeSecret(stored), metadata, revision };
}

/** Reads the references of a version, and throws as {@link requireSecretVersion} does. */
export function requireVersionReferences(call: Call, path: string, version: number): References {
  const found = locateVersion(call, { path, version, replyName: undefined });
  return readReferences(call.state, found.path, found.version);
}

function locateVersion(call: Call, request: VersionRequest): LocatedVersion {
  const path = requireSecretPath(request.path);
  const all = readMetadata(call.state, path);
  const number = request.version === 0 ? all?.currentVersion : request.version;
  const version = all?.versions.find((one) => one.version === number);
  if (version === undefined) throw createNotFoundError();
  if (isDeletedOrDestroyed(version, call.now)) {
    const metadata = formatVersionMetadata(version, readVisibleSettings(call, path, request));
    throw createDeletedVersionError(
      request.replyName === undefined ? metadata : { [request.replyName]: null, metadata },
    );
  }
  const key = secretVersionStorageKey(path, version.version);
  const revision = { version: version.version, writtenMs: version.createdMs, stateVersion: call.state.version(key) };
  return { path, version, key, revision };
}

/** A team shows members the field names of a protected secret, but not its custom metadata, which can have values. */
function readVisibleSettings(
  { state, caller, mount }: Call,
  path: string,
  { replyName }: VersionRequest,
): SecretSettings {
  const settings = readSecretSettings(state, path);
  if (replyName !== 'subkeys' || caller?.readsOnlyThroughTeam !== true) return settings;
  const mayRead = caller.listCapabilities?.(`${mount.path}metadata/${path}`).includes('read') === true;
  return mayRead ? settings : { ...settings, customMetadata: [] };
}

export function readSecret(
  call: Call,
  { path, version, references }: { readonly path: string; readonly version: number; readonly references: boolean },
): Decision<KvFact> {
  const { data, metadata, revision } = requireSecretVersion(call, { path, version, replyName: 'data' });
  const body = references
    ? { data, metadata, references: requireVersionReferences(call, path, version) }
    : { data, metadata };
  return { reply: { data: body, etag: formatEntityTag(revision) }, revision };
}

/** Identifies the latest version of a secret without decoding it. */
export function revalidateSecret(call: Call, { path }: { readonly path: string }): Validator {
  const { revision } = locateVersion(call, { path, version: 0, replyName: undefined });
  return { etag: formatEntityTag(revision), revision };
}

/** The tag is weak, because it does not cover the metadata. */
export function formatEntityTag({ version, writtenMs, stateVersion }: SecretRevision): string {
  return `W/"${version}-${writtenMs}-${stateVersion}"`;
}

/** Returns the key structure of a secret without its values. */
export function readSubkeys(
  call: Call,
  request: { readonly path: string; readonly version: number; readonly depth: number },
): Decision<KvFact> {
  const { data, metadata } = requireSecretVersion(call, { ...request, replyName: 'subkeys' });
  return { reply: { data: { metadata, subkeys: extractSubkeys(data, request.depth) } } };
}
