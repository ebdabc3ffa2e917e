import type { JsonObject } from '@lockstep/client/client';
import { type Api, isObject } from '../api.ts';
import { Failure } from '../failure.ts';
import { spelled } from '../output.ts';

/** They come with the cluster, and stay. */
const builtInTypes = new Set(['system', 'identity', 'cubbyhole', 'token', 'ns_system', 'ns_identity', 'ns_cubbyhole']);
export const builtInPolicies: ReadonlySet<string> = new Set(['root', 'default']);

/** What somebody mounted there, by paths without the slash at their end: `sys/mounts`, `sys/auth`, `sys/audit`. */
export async function mountedAt(api: Api, table: string): Promise<{ readonly [path: string]: JsonObject }> {
  const { data = {} } = await api.call('read', table);
  return Object.fromEntries(
    Object.entries(data).flatMap(([path, mount]) =>
      isObject(mount) && !builtInTypes.has(spelled(mount['type'])) ? [[path.replace(/\/$/, ''), mount]] : [],
    ),
  );
}

/** Names in a folder; none where nothing can be listed. */
export async function listed(api: Api, folder: string): Promise<readonly string[]> {
  return (await entriesIn(api, folder)).filter((name) => !name.endsWith('/'));
}

/** The same, with its folders. */
export async function entriesIn(api: Api, folder: string): Promise<readonly string[]> {
  try {
    const keys = (await api.call('list', folder)).data?.['keys'];
    return Array.isArray(keys) ? keys.map(spelled) : [];
  } catch (fault) {
    if (fault instanceof Failure && (fault.status === 404 || fault.status === 405)) return [];
    throw fault;
  }
}
