import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { readRouteSchema } from './writable-paths.ts';

const builtInPaths = /^(sys|identity|cubbyhole|auth\/token)\//;

/**
 * Returns the API paths that no enabled mount serves. Returns none if the token may not list the mounts, in which case
 * only a write reports the problem.
 */
export async function listUnmountedPaths(api: ApiClient, paths: readonly string[]): Promise<ReadonlySet<string>> {
  const unmounted = new Set<string>();
  const candidates = paths.filter((path) => !builtInPaths.test(path));
  for (const [prefix, group] of Map.groupBy(candidates, (path) => (path.startsWith('auth/') ? 'auth/' : ''))) {
    const mounts = await listMounts(api, prefix === '' ? 'sys/mounts' : 'sys/auth');
    if (mounts === undefined) continue;
    for (const path of group) {
      if (mounts.some((mount) => `${path}/`.startsWith(prefix + mount))) continue;
      // A path can also lead to a mount of a child namespace.
      if ((await readRouteSchema(api, path)) === undefined) unmounted.add(path);
    }
  }
  return unmounted;
}

async function listMounts(api: ApiClient, path: string): Promise<readonly string[] | undefined> {
  try {
    return Object.keys((await api.call('read', path)).data ?? {});
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return undefined;
    throw error;
  }
}
