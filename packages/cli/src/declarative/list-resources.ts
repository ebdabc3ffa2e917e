import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, isObject } from '../api.ts';
import { CliError } from '../failure.ts';
import { formatValue } from '../output.ts';

/** Returns whether every namespace has a mount of this type. Outside the root namespace, the types start with `ns_`. */
export function isBuiltInMountType(type: string): boolean {
  return /^(?:ns_)?(?:system|identity|cubbyhole|token|agent_registry)$/.test(type);
}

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
      isObject(mount) && !isBuiltInMountType(formatValue(mount['type'])) ? [[path.replace(/\/$/, ''), mount]] : [],
    ),
  );
}

/** Lists the names under a path, excluding subfolders. */
export async function listResourceNames(api: ApiClient, folder: string): Promise<readonly string[]> {
  return (await listFolderEntries(api, folder)).filter((name) => !name.endsWith('/'));
}

/** Lists the names and subfolders under a path. Returns an empty list if the path is missing or cannot be listed. */
export async function listFolderEntries(api: ApiClient, folder: string): Promise<readonly string[]> {
  try {
    const keys = (await api.call('list', folder)).data?.['keys'];
    return Array.isArray(keys) ? keys.map(formatValue) : [];
  } catch (error) {
    if (error instanceof CliError && (error.status === 404 || error.status === 405)) return [];
    throw error;
  }
}
