import type { ApiClient } from '../../../connection/api.ts';
import { CliError, remoteErrorExitCode } from '../../../program/failure.ts';
import { unlimitedQuotas } from '../../../api/namespace/namespaces.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Creates namespaces and replaces their custom metadata. */
export const namespaceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api, path);
    if (current?.['tainted'] === true)
      throw new CliError(remoteErrorExitCode, 'the namespace is being deleted', 'Wait until the deletion has ended.');
    return current;
  },
  write: async (api, { path, data }) => {
    await api.call('write', path, data);
  },
};

/** Manages the quotas of a child namespace. An omitted quota is unlimited. */
export const namespaceQuotaHandler: ResourceHandler = {
  read: async (api, { path }) => await readIfExists(api, path),
  addDefaults: (_, { data }) => ({ ...unlimitedQuotas, ...data }),
  // Send every field, because a new namespace starts with the cluster's default quotas.
  write: async (api, { path, data }) => {
    await api.call('write', path, { ...unlimitedQuotas, ...data });
  },
};

/** Manages the addresses and plugins that a child namespace may use. Only the root namespace has these settings. */
export const namespaceAccessHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api.inNamespace('/'), toRootPath(api, path));
    return current?.['inherited'] === true ? undefined : current;
  },
  write: async (api, { path, data }) => {
    await api.inNamespace('/').call('write', toRootPath(api, path), data);
  },
};

/** Replaces the child's name at the end of an API path with its full path. */
function toRootPath({ namespace }: ApiClient, path: string): string {
  return path.replace(/(?<=^|\/)[^/]+$/, (name) => `${namespace}${name}`);
}
