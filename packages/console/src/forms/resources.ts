// Reads and writes the resources that schema.ts discovers.
import { asObject, asObjectArray, asString, asStringArray, type JsonObject } from '../api/fields.ts';
import {
  type ApiResponse,
  encodePath,
  hasStatus,
  isAlreadyCreated,
  parseResponse,
  type Requester,
  ApiError,
} from '../api/request.ts';
import { buildEditBody } from './draft.ts';
import { readRouteTemplate, type ResourceType } from './schema.ts';
import { type Precondition, type Seen, unknownState } from '../api/precondition.ts';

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
export async function readResource(request: Requester, resource: ResourceRef): Promise<JsonObject | undefined> {
  return (await readSeenResource(request, resource))?.value;
}

/** Like {@link readResource}, with the state that an edit or a deletion must name. */
export async function readSeenResource(
  request: Requester,
  resource: ResourceRef,
  signal?: AbortSignal,
): Promise<Seen<JsonObject> | undefined> {
  try {
    const { data, state } = await request(encodePath(getResourcePath(resource)), { signal });
    const renamed = resource.type.editForm.fields.filter(({ name, responseName }) => responseName !== name);
    const value = {
      // As in Vault, a database connection nests the settings of its plugin.
      ...asObject(data['connection_details']),
      ...data,
      ...Object.fromEntries(renamed.map(({ name, responseName }) => [name, data[responseName]])),
    };
    return { value, state };
  } catch (error) {
    // As in Vault, the configuration of a CA that does not exist yet is a 400.
    if (hasStatus(error, 404) || (hasStatus(error, 400) && !resource.type.isCollection)) return undefined;
    throw error;
  }
}

/** Creates a resource. The server refuses the request if it exists. */
export async function createResource(
  request: Requester,
  resource: ResourceRef,
  body: JsonObject,
): Promise<ApiResponse> {
  const { type, name } = resource;
  const path = type.createPath === undefined ? getResourcePath(resource) : `${type.mount}/${type.createPath}`;
  if (type.isCollection && type.createPath === undefined && name === '')
    throw new Error(`Enter a name for the ${type.noun}.`);
  const hasSlash = name.includes('/');
  const slashMessage = `The name ${name} is not allowed for this ${type.noun}. Enter a name without a slash.`;
  // A slash can select another route, such as `users/ada/password`, which would change an existing resource.
  const template = hasSlash ? await readRouteTemplate(request, path) : undefined;
  if (template !== undefined && template.replace(/\/\{\w+\}$/, '') !== `${type.mount}/${type.path}`)
    throw new Error(slashMessage);
  try {
    return await request(encodePath(path), { method: 'POST', precondition: 'create', body });
  } catch (error) {
    if (hasSlash && template === undefined && (hasStatus(error, 404) || hasStatus(error, 405)))
      throw new Error(slashMessage, { cause: error });
    if (isAlreadyCreated(error) && !type.isCollection && type.editForm.update === 'none')
      throw new Error(
        `Not saved: ${path} has been created in the meantime. Select Cancel and open it again to see it.`,
        {
          cause: error,
        },
      );
    if (!hasStatus(error, 400) || type.createPath !== undefined) throw error;
    // The server refuses any precondition on a path whose read has no state, such as a plugin's.
    const found = await request(encodePath(path)).catch((cause: unknown) =>
      cause instanceof ApiError ? cause : Promise.reject(cause),
    );
    const isFailure = found instanceof ApiError;
    if (found.state.tokens.length > 0 || (isFailure && found.status !== 404)) throw error;
    if (!isFailure) throw new Error(`This ${type.noun} already exists. Open it to edit it.`, { cause: error });
    return await request(encodePath(path), { method: 'POST', precondition: { exempt: 'uncheckable' }, body });
  }
}

/** Applies changes to the values that the user saw. The server refuses the request if those have changed. */
export async function editResource(
  request: Requester,
  resource: ResourceRef,
  { value, precondition }: { readonly value: JsonObject; readonly precondition: Precondition },
  changes: JsonObject,
): Promise<ApiResponse> {
  const path = `${encodePath(getResourcePath(resource))}${resource.type.editSuffix}`;
  const body = buildEditBody(resource.type.editForm, value, changes);
  return await request(path, { method: 'POST', precondition, body });
}

/** Lists the names of the entries that deleting a resource also deletes, such as the issuers of an SSH CA. */
export async function readDeletedEntries(
  request: Requester,
  { type: { mount, deletedList }, name }: ResourceRef,
  signal: AbortSignal,
): Promise<Seen<readonly string[]>> {
  if (deletedList === '') return { value: [], state: unknownState };
  const path = `${mount}/${deletedList.replace('{name}', () => name)}`;
  const { data, state } = await request(encodePath(path), { query: { list: 'true' }, signal }).catch(
    (error: unknown) => {
      // As in Vault, an empty list is a 404.
      if (error instanceof ApiError && error.status === 404) return { ...parseResponse({}), state: error.state };
      throw error;
    },
  );
  const getName = (key: string): string => {
    const info = asObject(asObject(data['key_info'])[key]);
    return formatLoginNames({ info }) || asString(info['name'] ?? info['issuer_name']) || key;
  };
  return { value: asStringArray(data['keys']).map(getName).toSorted(), state };
}

export interface ListEntry {
  readonly key: string;
  /** The name from `key_info` if the key is an ID, otherwise the key. */
  readonly label: string;
  readonly info: JsonObject;
}

/** Returns the login names of a listed entity, such as `ada at userpass/`. Other entries have none. */
export function formatLoginNames({ info }: Pick<ListEntry, 'info'>): string {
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
    return Object.entries((await request(path, { signal })).data)
      .filter(([, info]) => asObject(info)['closing'] !== true)
      .map(([label, info]) => ({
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
