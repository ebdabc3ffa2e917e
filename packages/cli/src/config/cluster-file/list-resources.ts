import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { isBuiltInMountType } from '@lockstep/reports/mount-type';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';

export const builtInPolicies: ReadonlySet<string> = new Set(['root', 'default']);

/**
 * Returns the entries of `sys/mounts`, `sys/auth` or `sys/audit` except built-ins, keyed by path without the trailing
 * slash.
 */
export async function listNonBuiltInMounts(
  api: ApiClient,
  table: string,
): Promise<{ readonly [path: string]: JsonObject }> {
  const { data = {} } = await api.call('read', table);
  return Object.fromEntries(
    Object.entries(data).flatMap(([path, mount]) =>
      isJsonObject(mount) && !isBuiltInMountType(formatValue(mount['type'])) ? [[path.replace(/\/$/, ''), mount]] : [],
    ),
  );
}

/** Lists the names under a path, excluding subfolders. */
export async function listResourceNames(api: ApiClient, folder: string): Promise<readonly string[]> {
  return (await listFolderEntries(api, folder)).filter((name) => !name.endsWith('/'));
}

/** Names per list request. It is below the limit of every list route. */
const pageSize = 1_000;

/** Lists the names and subfolders under a path. Returns an empty list if the path is missing or cannot be listed. */
export async function listFolderEntries(api: ApiClient, folder: string): Promise<readonly string[]> {
  return [...(await listFolderDetails(api, folder)).keys()];
}

/** Like {@link listFolderEntries}, with each name's entry in `key_info`, or an empty object. */
export async function listFolderDetails(api: ApiClient, folder: string): Promise<ReadonlyMap<string, JsonObject>> {
  const names = new Map<string, JsonObject>();
  for (let after = ''; ;) {
    const data = await listPage(api, folder, { after, limit: pageSize });
    const page = getStringArrayField(data, 'keys');
    const info = getObjectField(data, 'key_info') ?? {};
    const sizeBefore = names.size;
    for (const name of page) names.set(name, getObjectField(info, name) ?? {});
    // A route without pagination returns all its names each time.
    if (page.length !== pageSize || names.size === sizeBefore) return names;
    after = page.at(-1) ?? '';
  }
}

/** Returns whether a path lists any name or subfolder. */
export async function hasEntries(api: ApiClient, folder: string): Promise<boolean> {
  return getStringArrayField(await listPage(api, folder, { limit: 1 }), 'keys').length > 0;
}

async function listPage(api: ApiClient, folder: string, page: JsonObject): Promise<JsonObject> {
  try {
    return (await api.call('list', folder, page)).data ?? {};
  } catch (error) {
    if (error instanceof CliError && (error.status === 404 || error.status === 405)) return {};
    throw error;
  }
}

/**
 * Lists the names of the entities that have policies of their own. The server examines 10,000 entities per request.
 *
 * @param fields - With `or_edited`, it lists every entity that a login would not recreate.
 */
export async function listEntitiesWithPolicies(
  api: ApiClient,
  fields: { readonly or_edited?: true } = {},
): Promise<readonly string[]> {
  const names: string[] = [];
  let after = '';
  do {
    const { data = {} } = await api.call('read', 'identity/entity/with-policies', { ...fields, after });
    names.push(...getStringArrayField(data, 'names'));
    after = formatValue(data['next'] ?? '');
  } while (after !== '');
  return names.toSorted();
}
