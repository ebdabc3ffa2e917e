import type { Call, Decision } from '@lockstep/contract/engine';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { assert } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { KvFact } from './facts.generated.ts';
import { secretVersionStorageKey } from './keys.ts';
import { isDeletedOrDestroyed, readMetadata, readSecretSettings } from './records.ts';
import { createNotFoundError, createDeletedVersionError, formatVersionMetadata } from './replies.ts';
import { decodeSecret, extractSubkeys } from './secret-json.ts';
import { requireSecretPath } from './secret-path.ts';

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
export function requireSecretVersion(
  call: Call,
  request: { readonly path: string; readonly version: number; readonly replyName: 'data' | 'subkeys' | undefined },
): FoundVersion {
  const path = requireSecretPath(request.path);
  const all = readMetadata(call.state, path);
  const number = request.version === 0 ? all?.currentVersion : request.version;
  const version = all?.versions.find((one) => one.version === number);
  if (version === undefined) throw createNotFoundError();
  const metadata = formatVersionMetadata(version, readSecretSettings(call.state, path));
  if (isDeletedOrDestroyed(version, call.now))
    throw createDeletedVersionError(
      request.replyName === undefined ? metadata : { [request.replyName]: null, metadata },
    );
  const key = secretVersionStorageKey(path, version.version);
  const stored = call.state.get(key);
  assert(stored !== undefined, 'a version that is not destroyed must have data');
  const revision = { version: version.version, writtenMs: version.createdMs, stateVersion: call.state.version(key) };
  return { version: version.version, data: decodeSecret(stored), metadata, revision };
}

export function readSecret(call: Call, request: { readonly path: string; readonly version: number }): Decision<KvFact> {
  const { data, metadata, revision } = requireSecretVersion(call, { ...request, replyName: 'data' });
  return { reply: { data: { data, metadata } }, revision };
}

/** Returns the key structure of a secret without its values. */
export function readSubkeys(
  call: Call,
  request: { readonly path: string; readonly version: number; readonly depth: number },
): Decision<KvFact> {
  const { data, metadata } = requireSecretVersion(call, { ...request, replyName: 'subkeys' });
  return { reply: { data: { metadata, subkeys: extractSubkeys(data, request.depth) } } };
}
