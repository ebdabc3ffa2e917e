// Moves or copies secrets within a mount, with their versions and settings, in one transaction.
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, refuseNull, textField } from '@lockstep/contract/fields';
import type { ImpliedRequest } from '@lockstep/contract/implied-request';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { mapYielding } from '@lockstep/contract/work-budget';
import { createSecretEventBuilder } from './events.ts';
import type { KvFact, SecretCopied, SecretMetadata } from './facts.generated.ts';
import {
  lastCopyKey,
  listVersionKeys,
  metadataKey,
  metadataPrefix,
  secretVersionStorageKey,
  settingsKey,
} from './keys.ts';
import { secretPathLengthMax } from './limits.ts';
import { isDeletedOrDestroyed, readMetadata } from './records.ts';
import { pathField, requireFolderPath, requireSecretPath } from './secret-path.ts';

/** Bounds one move or copy, for which every later write in the log waits. */
const copyLimits: { readonly secrets: number; readonly versions: number; readonly bytes: number } = {
  secrets: 256,
  versions: 4_096,
  bytes: 8 * 1024 * 1024,
};

export const copyFields = {
  path: pathField,
  to: textField({ description: 'New path, relative to the mount', required: true, max: secretPathLengthMax }),
  recursive: refuseNull(booleanField({ description: 'Treat both paths as folders', default: false })),
};

interface CopyRequest {
  readonly path: string;
  readonly to: string;
  readonly recursive: boolean;
}

/** Returns the request that a client must be allowed before it learns anything about the source. */
export function describeSource(_call: Call, { path = '', recursive }: Partial<CopyRequest>): ImpliedRequest {
  return recursive === true
    ? { capability: 'list', path: `metadata/${path}/` }
    : { capability: 'read', path: `data/${path}` };
}

/**
 * The decision depends on the metadata of each source and target, so a concurrent write precedes or follows all of it.
 */
export async function copySecrets(call: Call, request: CopyRequest, isMove: boolean): Promise<Decision<KvFact>> {
  const { authorize } = call;
  assert(authorize !== undefined, 'only the pipeline can authorize a copy');
  call.state.version(lastCopyKey);
  const copies = (await listPaths(call, request)).map((paths) => ({ ...paths, isMove }));
  // No error may name a secret before all are authorized.
  await mapYielding(copies, (copy) => {
    for (const implied of [...listFolderRequests(request.path, copy.source), ...listRequests(call, copy)])
      authorize(implied);
  });
  const total = { versions: 0, bytes: 0 };
  const events = await mapYielding(copies, (copy) => {
    const metadata = requireCopyable(call, copy);
    addSize(call, copy.source, metadata, total);
    const written = createSecretEventBuilder('data-write', 'data')(copy);
    const removed = createSecretEventBuilder('metadata-delete', 'metadata')({ path: copy.source });
    return [
      { ...written, metadata: { current_version: String(metadata.currentVersion) } },
      ...(isMove ? [removed] : []),
    ];
  });
  const facts = copies.map((copy): KvFact => ({ type: 'secretCopied', ...copy }));
  return { facts, events: events.flat(), reply: { data: { count: copies.length } } };
}

async function listPaths(
  call: Call,
  { path, to, recursive }: CopyRequest,
): Promise<readonly Omit<SecretCopied, 'isMove'>[]> {
  const source = requireSecretPath(path);
  if (!recursive) return [{ source, path: requireSecretPath(to, 'to') }];
  const prefix = metadataKey(`${source}/`);
  const folder = requireFolderPath(to, 'to');
  const keys = await call.state.keys({ prefix, limit: copyLimits.secrets + 1 });
  if (keys.length === 0) throw new LockstepError('not-found', `the folder ${call.mount.path}${source} has no secrets`);
  if (keys.length > copyLimits.secrets)
    throw fieldError('path', `must have at most ${copyLimits.secrets} secrets; select a subfolder`);
  return keys.map((key) => ({
    source: key.slice(metadataPrefix.length),
    path: requireSecretPath(folder + key.slice(prefix.length), 'to'),
  }));
}

/** The target shows the names in each subfolder of the source. */
function listFolderRequests(root: string, source: string): readonly ImpliedRequest[] {
  const folder = source.slice(0, source.lastIndexOf('/') + 1);
  return source === root ? [] : [{ capability: 'list', path: `metadata/${folder}` }];
}

function* listRequests({ state, now }: Call, { source, path, isMove }: SecretCopied): Generator<ImpliedRequest> {
  const versions = readMetadata(state, source)?.versions.filter(({ isDestroyed }) => !isDestroyed) ?? [];
  const newest = versions.at(-1);
  const revision = newest && {
    version: newest.version,
    writtenMs: newest.createdMs,
    stateVersion: state.version(secretVersionStorageKey(source, newest.version)),
  };
  const restrictedBy = [`metadata/${source}`, `${isMove ? 'move' : 'copy'}/${source}`];
  yield { capability: 'read', path: `data/${source}`, restrictedBy, revision };
  yield { capability: 'create', path: `data/${path}`, restrictedBy: [`metadata/${path}`] };
  if (isMove) yield { capability: 'delete', path: `metadata/${source}` };
  // Otherwise the client could read a deleted version by undeleting it at the target.
  if (versions.some((one) => isDeletedOrDestroyed(one, now)))
    yield { capability: 'update', path: `undelete/${source}` };
}

function requireCopyable({ state, mount, cluster, caller }: Call, copy: SecretCopied): SecretMetadata {
  const source = mount.path + copy.source;
  const refuse = (message: string): never => {
    throw new LockstepError('failed-precondition', message);
  };
  const metadata = readMetadata(state, copy.source);
  if (metadata === undefined)
    throw new LockstepError('not-found', `the secret ${source} does not exist; for a folder, set recursive`);
  if (readMetadata(state, copy.path) !== undefined)
    refuse(`${mount.path}${copy.path} already exists; choose another path, or remove it with kv metadata delete`);
  const consumers = copy.isMove ? cluster.findSecretConsumers(source) : undefined;
  if (consumers !== undefined)
    refuse(`${consumers.describe(caller)} uses ${source}; copy the secret, and change the definition`);
  return metadata;
}

function addSize(
  call: Call,
  source: string,
  { versions }: SecretMetadata,
  total: { versions: number; bytes: number },
): void {
  const state = ignoreConflicts(call.state, 'each change of these keys also changes the metadata');
  total.versions += versions.length;
  for (const key of [settingsKey(source), ...versions.flatMap((version) => listVersionKeys(source, version))]) {
    total.bytes += state.get(key)?.length ?? 0;
    if (total.bytes > copyLimits.bytes || total.versions > copyLimits.versions)
      throw fieldError(
        'path',
        `must have at most ${copyLimits.bytes} bytes in ${copyLimits.versions} versions; select fewer secrets, or destroy old versions`,
      );
  }
}
