import { words } from '@lockstep/contract/command-line';
import { isReference, resolveEditableSecret } from '@lockstep/service/editable-secret';
import { formatCommand } from './command-line.ts';
import { ApiError, encodePath, hasStatus } from './request.ts';
import { type JsonObject, asObject, asStringArray, asNumber, asString } from './fields.ts';
import { isNamePattern } from './permissions.ts';
import type { Session } from './session.ts';
import type { SeenState } from './precondition.ts';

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
  /** Deletion time, or NaN if the version is not deleted. */
  readonly deletedMs: number;
  readonly isDestroyed: boolean;
  /** Each field is empty if it is unknown. */
  readonly author: { readonly name: string; readonly entityId: string };
}

export async function listKvMounts(session: Session, signal?: AbortSignal): Promise<readonly KvMount[]> {
  const { data } = await session.request('sys/internal/ui/mounts', { signal });
  return Object.entries(asObject(data['secret'])).flatMap(([path, info]) => {
    const mount = asObject(info);
    const type = asString(mount['type']);
    if (type !== 'kv' && type !== 'generic') return [];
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

const pageSize = 5_000;

export interface FolderListing {
  /** Subfolders end with a slash. */
  readonly names: readonly string[];
  /** False if the token may not list the folder. `names` then come from its policies, and may not exist. */
  readonly isListed: boolean;
  /** In a folder that is not listed, the patterns of other names that the token may use, such as `*`. */
  readonly patterns: readonly string[];
}

/** Lists a folder, or else the names in it that the token's policies mention. A missing folder is empty. */
export async function listSecretFolder(
  session: Session,
  mount: KvMount,
  folder: string,
  options: ListOptions,
): Promise<FolderListing> {
  const { can, listGranted } = session.permissions;
  try {
    if (can(buildKvPolicyPath(mount, 'metadata', folder), 'list'))
      return { names: await listSecretNames(session, mount, folder, options), isListed: true, patterns: [] };
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
  }
  const granted = new Set([
    ...listGranted(buildKvPolicyPath(mount, 'data', folder), 'read', 'create', 'update'),
    ...listGranted(buildKvPolicyPath(mount, 'metadata', folder), 'list').filter((name) => name.endsWith('/')),
  ]);
  const all = [...granted].sort();
  return { names: all.filter((name) => !isNamePattern(name)), isListed: false, patterns: all.filter(isNamePattern) };
}

interface ListOptions {
  readonly signal: AbortSignal;
  /** Lists only the first names. */
  readonly limit?: number;
}

async function listSecretNames(
  session: Session,
  mount: KvMount,
  folder: string,
  { signal, limit = pageSize }: ListOptions,
): Promise<readonly string[]> {
  const names: string[] = [];
  try {
    for (;;) {
      const query = { list: 'true', limit, after: names.at(-1) };
      const page = asStringArray(
        (await session.request(buildKvApiPath(mount, 'metadata', folder), { query, signal })).data['keys'],
      );
      names.push(...page);
      if (page.length < pageSize) return names;
    }
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return names;
    throw error;
  }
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
    const { actor, entity_id: entityId } = asObject(version['created_by']);
    return {
      number: Number(number),
      createdMs: Date.parse(asString(version['created_time'])),
      deletedMs: Date.parse(asString(version['deletion_time'])),
      isDestroyed: version['destroyed'] === true,
      author: { name: asString(actor), entityId: asString(entityId) },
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
      const version = asNumber(asObject(asObject(error.body['data'])['metadata'])['version']);
      return { fields: {}, references: {}, version, isLive: false, state: error.state };
    },
  );
}

/** Builds the CLI command that reads a secret. */
export function buildKvGetCommand(namespace: string, { path }: KvMount, name: string): string {
  return formatCommand('kv get', namespace, words`--mount=${path} ${name}`);
}

export function buildKvRollbackCommand(namespace: string, { path }: KvMount, name: string, version: number): string {
  return formatCommand('kv rollback', namespace, words`--mount=${path} --version=${version} ${name}`);
}

interface SecretWrite {
  /** The new value and the one that it replaces, in the form of `toEditableSecret`. */
  readonly value: JsonObject;
  readonly before: JsonObject;
  /** The current version, which a mount or secret with `cas_required` demands. */
  readonly cas: number;
  readonly precondition: SeenState;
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
