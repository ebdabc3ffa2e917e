// Reads and writes the resources that schema.ts discovers.
import { asObject, asObjectArray, asString, asStringArray, type JsonObject } from '../api/fields.ts';
import { type ApiResponse, encodePath, hasStatus, type Requester } from '../api/request.ts';
import { buildEditBody } from './draft.ts';
import type { ResourceType } from './schema.ts';

/** One resource. `name` is empty for a configuration, and for a new resource whose name the server generates. */
export interface ResourceRef {
  readonly type: ResourceType;
  readonly name: string;
}

/** Returns the API path of a resource, not percent-encoded. */
export function getResourcePath({ type, name }: ResourceRef): string {
  return `${type.mount}/${type.path}${type.isCollection ? `/${name}` : ''}`;
}

/** Reads a resource, under the field names of a write request. Returns undefined if it does not exist. */
export async function readResource(
  request: Requester,
  resource: ResourceRef,
  signal?: AbortSignal,
): Promise<JsonObject | undefined> {
  try {
    const { data } = await request(encodePath(getResourcePath(resource)), { signal });
    const renamed = resource.type.editForm.fields.filter(({ name, responseName }) => responseName !== name);
    return {
      // As in Vault, a database connection nests the settings of its plugin.
      ...asObject(data['connection_details']),
      ...data,
      ...Object.fromEntries(renamed.map(({ name, responseName }) => [name, data[responseName]])),
    };
  } catch (error) {
    // As in Vault, the configuration of a CA that does not exist yet is a 400.
    if (hasStatus(error, 404) || (hasStatus(error, 400) && !resource.type.isCollection)) return undefined;
    throw error;
  }
}

/** Creates a resource. Throws if it exists, because the same request would overwrite it. */
export async function createResource(
  request: Requester,
  resource: ResourceRef,
  body: JsonObject,
): Promise<ApiResponse> {
  const { type, name } = resource;
  const path = type.createPath === undefined ? getResourcePath(resource) : `${type.mount}/${type.createPath}`;
  if (type.isCollection && type.createPath === undefined && name === '')
    throw new Error(`Enter a name for the ${type.noun}.`);
  const exists = await wouldOverwrite(request, resource, body).catch((error: unknown) => {
    // A token may be allowed to create resources that it cannot read.
    if (hasStatus(error, 403)) return false;
    throw error;
  });
  if (exists) throw new Error(`This ${type.noun} already exists. Open it to edit it.`);
  return await request(encodePath(path), { method: 'POST', body });
}

async function wouldOverwrite(request: Requester, resource: ResourceRef, body: JsonObject): Promise<boolean> {
  const { type } = resource;
  if (type.createPath === undefined) return (await readResource(request, resource)) !== undefined;
  // The server identifies a resource with a generated ID by its name and, for an alias, its mount.
  const nameField = type.createForm.fields.find(({ responseName }) => responseName === 'name');
  const name = asString(body[nameField?.name ?? '']).toLowerCase();
  const entries = await listEntries(request, `${type.mount}/${type.path}`);
  return entries.some(
    ({ label, info }) =>
      label.toLowerCase() === name && asString(info['mount_accessor']) === asString(body['mount_accessor']),
  );
}

/**
 * Applies changes to a resource. Reads it again first, to keep the changes that others made since the form was opened.
 */
export async function editResource(
  request: Requester,
  resource: ResourceRef,
  changes: JsonObject,
): Promise<ApiResponse> {
  const path = getResourcePath(resource);
  const latest = await readResource(request, resource);
  if (latest === undefined) throw new Error(`${path} no longer exists.`);
  const body = buildEditBody(resource.type.editForm, latest, changes);
  return await request(`${encodePath(path)}${resource.type.editSuffix}`, { method: 'POST', body });
}

export interface ListEntry {
  readonly key: string;
  /** The name from `key_info` if the key is an ID, otherwise the key. */
  readonly label: string;
  readonly info: JsonObject;
}

/** Returns the login names of a listed entity, such as `ada at userpass/`. Other entries have none. */
export function formatLoginNames({ info }: ListEntry): string {
  const format = ({ name, mount_path: mount }: JsonObject): string =>
    `${asString(name)} at ${asString(mount).replace(/^auth\//, '')}`;
  return asObjectArray(info['aliases']).map(format).join(', ');
}

/** Lists a collection. Entities are listed by ID if that is allowed, because only that list has their aliases. */
export async function listResources(
  request: Requester,
  { mount, path }: ResourceType,
  signal: AbortSignal,
): Promise<readonly ListEntry[]> {
  try {
    if (mount === 'identity' && path === 'entity/name')
      return (await listEntries(request, 'identity/entity/id', signal)).map((entry) => ({
        ...entry,
        key: entry.label,
      }));
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
  }
  return await listEntries(request, `${mount}/${path}`, signal);
}

/** Lists a collection, sorted by label. For `sys/auth`, the keys are mount accessors. */
export async function listEntries(
  request: Requester,
  path: string,
  signal?: AbortSignal,
): Promise<readonly ListEntry[]> {
  if (path === 'sys/auth')
    return Object.entries((await request(path, { signal })).data).map(([label, info]) => ({
      key: asString(asObject(info)['accessor']),
      label,
      info: asObject(info),
    }));
  try {
    const { data } = await request(encodePath(path), { query: { list: 'true' }, signal });
    const entries = asStringArray(data['keys']).map((key) => {
      const info = asObject(asObject(data['key_info'])[key]);
      return { key, label: asString(info['name']) || key, info };
    });
    return entries.sort((a, b) => a.label.localeCompare(b.label));
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    throw error;
  }
}
