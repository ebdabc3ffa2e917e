import { definitionKeys } from '@lockstep/service/parse-definition';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Manages services. A write also updates the service's derived objects. */
export const serviceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    const keys = definitionKeys.filter((key) => key in current);
    return Object.fromEntries(keys.map((key) => [key, current[key]]));
  },
  write: async (api, { path, data }) => {
    const { warnings } = await api.call('write', path, data);
    for (const warning of warnings) api.warn(`${api.namespace}${path}: ${warning}`);
  },
};
