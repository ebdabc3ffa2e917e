import type { ApiClient } from '../../api.ts';
import { getNestedObject } from '../writable-paths.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Manages services. A write also resets the service's derived objects. */
export const serviceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    const keys = ['owner', 'runs_on', 'env', 'files', 'peers'].filter((key) => key in current);
    return Object.fromEntries(keys.map((key) => [key, current[key]]));
  },
  write: async (api, { path, data }) => void (await api.call('write', path, data)),
};

/** Returns false if the server describes the routes below `sys/`, and none of them is for services. */
export async function supportsServices(api: ApiClient): Promise<boolean> {
  const help = await readIfExists(api, 'sys/internal/help/sys/services/any');
  // A token without any access below `sys/` gets no help. Its other requests report that.
  return help === undefined || '/sys/services/{name}' in getNestedObject(help, 'openapi', 'paths');
}
