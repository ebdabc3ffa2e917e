import { words } from '@lockstep/contract/command-line';
import { isReference, resolveEditableSecret } from '@lockstep/service/editable-secret';
import { formatCommand } from './command-line.ts';
import { ApiError, encodePath, hasStatus } from './request.ts';
import { type JsonObject, asObject, asStringArray, asNumber, asString } from './fields.ts';
import { isNamePattern } from './permissions.ts';
import type { Session } from './session.ts';
import type { Precondition, SeenState } from './precondition.ts';

/** A KV mount. `path` has no trailing slash. */
export interface KvMount {
  readonly path: string;
  readonly description: string;
  /** True for KV version 2. Version 1 stores only the latest value. */
  readonly isVersioned: boolean;
}

export interface SecretVersion {
  readonly number: number;
  readonly createdMs: number;
  /** The past or scheduled time of deletion, or NaN if there is none. */
  readonly deletedMs: number;
  readonly isDestroyed: boolean;
  /** Each field is empty if it is unknown. */
  readonly author: { readonly name: string; readonly entityId: string };
}

/** The values of `Mount.type` that store KV secrets. */
export const kvTypes: readonly string[] = ['kv', 'kv-v2', 'generic'];

export async function listKvMounts(session: Session, signal?: AbortSignal): Promise<readonly KvMount[]> {
  const { data } = await session.request('sys/internal/ui/mounts', { signal });
  return Object.entries(asObject(data['secret'])).flatMap(([path, info]) => {
    const mount = asObject(info);
    if (!kvTypes.includes(asString(mount['type']))) return [];
    const isVersioned = asString(asObject(mount['options'])['version']) === '2';
    return [{ path: path.replace(/\/$/, ''), description: asString(mount['description']), isVersioned }];
  });
}

export async function getKvMount(session: Session, path: string, signal?: AbortSignal): Promise<KvMount> {
  const found = (await listKvMounts(session, signal)).find((mount) => mount.path === path);
  if (found === undefined) throw new ApiError(404, `no accessible KV mount at "${path}/"`);
  return found;
}

type KvKind = 'data' | 'subkeys' | 'metadata' | 'detailed-metadata' | 'delete' | 'undelete' | 'destroy' | 'rollback';

/** Builds the path of a secret as a policy names it. */
export function buildKvPolicyPath({ path, isVersioned }: KvMount, kind: KvKind, name: string): string {
  return [path, ...(isVersioned ? [kind] : []), name].join('/');
}

/** Builds the percent-encoded API path of a secret. */
export function buildKvApiPath(mount: KvMount, kind: KvKind, name: string): string {
  return encodePath(buildKvPolicyPath(mount, kind, name));
}

export interface FolderListing {
  /** Subfolders end with a slash. */
  readonly names: readonly string[];
  /** False if the token may not list the folder. `names` then come from its policies, and may not exist. */
  readonly isListed: boolean;
  /** In a folder that is not listed, the patterns of other names that the token may use, such as `*`. */
  readonly patterns: readonly string[];
}

interface ListOptions {
  readonly signal?: AbortSignal;
  readonly limit: number;
  /** The last name of the previous page. */
  readonly after?: string | undefined;
}

/** Lists one page of a folder, or else the names in it that the token's policies mention. A missing folder is empty. */
export async function listSecretFolder(
  session: Session,
  mount: KvMount,
  folder: string,
  { signal, limit, after }: ListOptions,
): Promise<FolderListing> {
  if (!session.permissions.can(buildKvPolicyPath(mount, 'metadata', folder), 'list'))
    return listGrantedNames(session, mount, folder);
  try {
    const query = { list: 'true', limit, after };
    const { data } = await session.request(buildKvApiPath(mount, 'metadata', folder), { query, signal });
    return { names: asStringArray(data['keys']), isListed: true, patterns: [] };
  } catch (error) {
    if (hasStatus(error, 404)) return { names: [], isListed: true, patterns: [] };
    if (hasStatus(error, 403)) return listGrantedNames(session, mount, folder);
    throw error;
  }
}

/** Returns the names in a folder that the token's policies mention. */
export function listGrantedNames({ permissions }: Session, mount: KvMount, folder: string): FolderListing {
  const granted = new Set([
    ...permissions.listGranted(buildKvPolicyPath(mount, 'data', folder), 'read', 'create', 'update'),
    ...permissions
      .listGranted(buildKvPolicyPath(mount, 'metadata', folder), 'list')
      .filter((name) => name.endsWith('/')),
  ]);
  const all = [...granted].sort();
  return { names: all.filter((name) => !isNamePattern(name)), isListed: false, patterns: all.filter(isNamePattern) };
}

export interface SecretHistory {
  readonly versions: readonly SecretVersion[];
  readonly current: number;
  readonly customMetadata: JsonObject;
  /** The time at which a new version is due, or NaN. */
  readonly nextRotationMs: number;
  readonly state: SeenState;
}

export async function readSecretHistory(
  session: Session,
  mount: KvMount,
  name: string,
  signal?: AbortSignal,
): Promise<SecretHistory> {
  const { data, state } = await session.request(buildKvApiPath(mount, 'metadata', name), { signal });
  const versions = Object.entries(asObject(data['versions'])).map(([number, info]) => {
    const version = asObject(info);
    const { name: person, actor, entity_id: entityId } = asObject(version['created_by']);
    return {
      number: Number(number),
      createdMs: Date.parse(asString(version['created_time'])),
      deletedMs: Date.parse(asString(version['deletion_time'])),
      isDestroyed: version['destroyed'] === true,
      author: { name: asString(person) || asString(actor), entityId: asString(entityId) },
    };
  });
  return {
    versions: versions.sort((a, b) => b.number - a.number),
    current: asNumber(data['current_version']),
    customMetadata: asObject(data['custom_metadata']),
    nextRotationMs: Date.parse(asString(data['next_rotation_time'])),
    state,
  };
}

export interface SecretValue {
  readonly fields: JsonObject;
  /** The template of each field that refers to others. Empty unless the read asked for them. */
  readonly references: { readonly [name: string]: string };
  /** Version number, or 0 on an unversioned mount. */
  readonly version: number;
  /** False if the version is deleted or was never written. It then has no fields. */
  readonly isLive: boolean;
  readonly isDestroyed?: boolean;
  readonly state: SeenState;
}

interface ReadOptions {
  readonly version?: number | undefined;
  /** Has no effect if a policy forbids that parameter. */
  readonly withReferences?: true;
  readonly signal?: AbortSignal;
}

/** Reads the given version of a secret, or the latest by default. */
export async function readSecret(
  session: Session,
  mount: KvMount,
  name: string,
  { version, withReferences, signal }: ReadOptions = {},
): Promise<SecretValue> {
  const read = (references?: 'true') =>
    session.request(buildKvApiPath(mount, 'data', name), { query: { version, references }, signal });
  const { data, state } = await read(mount.isVersioned ? withReferences && 'true' : undefined).catch(
    (error: unknown) => {
      if (mount.isVersioned && withReferences && hasStatus(error, 403)) return read();
      throw error;
    },
  );
  if (!mount.isVersioned) return { fields: data, references: {}, version: 0, isLive: true, state };
  const templates = Object.entries(asObject(data['references'])).map(([field, text]) => [field, asString(text)]);
  return {
    fields: asObject(data['data']),
    references: Object.fromEntries(templates),
    version: asNumber(asObject(data['metadata'])['version']),
    isLive: true,
    state,
  };
}

/** Reads a secret with its references, by default the version that a write would replace. It may be absent. */
export async function findSecret(
  session: Session,
  mount: KvMount,
  name: string,
  options: ReadOptions = {},
): Promise<SecretValue> {
  return await readSecret(session, mount, name, { ...options, withReferences: true }).catch(
    (error: unknown): SecretValue => {
      if (!(error instanceof ApiError) || error.status !== 404) throw error;
      // The response for a deleted secret has the version that check-and-set needs.
      const { version, destroyed } = asObject(asObject(error.body['data'])['metadata']);
      return {
        fields: {},
        references: {},
        version: asNumber(version),
        isLive: false,
        isDestroyed: destroyed === true,
        state: error.state,
      };
    },
  );
}

/** Builds the CLI command that reads a secret. */
export function buildKvGetCommand(namespace: string, { path }: KvMount, name: string): string {
  return formatCommand('kv get', namespace, words`--mount=${path} ${name}`);
}

interface SecretWrite {
  /** The new value and the one that it replaces, in the form of `toEditableSecret`. */
  readonly value: JsonObject;
  readonly before: JsonObject;
  /** The current version, which a mount or secret with `cas_required` demands. Undefined if it is unknown. */
  readonly cas: number | undefined;
  readonly precondition: Precondition;
  readonly force?: true;
}

export async function writeSecret(
  session: Session,
  mount: KvMount,
  name: string,
  { value, before, precondition, ...options }: SecretWrite,
): Promise<void> {
  const { fields, references } = resolveEditableSecret(value, before);
  // Without `references`, the server would keep a removed reference that still holds.
  const hasReferences = [value, before].some((secret) => Object.values(secret).some(isReference));
  const body = mount.isVersioned ? { data: fields, ...(hasReferences ? { references } : {}), options } : fields;
  await session.request(buildKvApiPath(mount, 'data', name), { method: 'POST', precondition, body });
}

/** Formats a value for display: strings unchanged, other types as JSON. */
export function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value, undefined, 2);
}
