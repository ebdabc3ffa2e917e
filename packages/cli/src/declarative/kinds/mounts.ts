import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '../../api.ts';
import { CliError } from '../../failure.ts';
import { formatValue } from '../../output.ts';
import type { DeclaredResource } from '../read-file.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Enables and tunes secrets engines and auth methods. */
export const mountResourceHandler: ResourceHandler = {
  read: async (api, { path }) => await readIfExists(api, path),
  comparableFields: ({ data }) => {
    const { type, options, config, description } = data;
    return {
      ...(type === 'kv-v2' ? { type: 'kv', options: { version: '2' } } : { type }),
      ...(options === undefined ? {} : { options }),
      ...(config === undefined ? {} : { config }),
      ...(description === undefined ? {} : { description }),
    };
  },
  write: async (api, declared, current) => {
    const { path, data } = declared;
    if (current === undefined) return void (await api.call('write', path, data));
    requireSameType(declared, current);
    const { config, description } = data;
    await api.call('write', `${path}/tune`, {
      ...(isObject(config) ? config : {}),
      ...(description === undefined ? {} : { description }),
    });
  },
};

/** Enables audit devices. Existing devices cannot be modified. */
export const auditDeviceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const device = (await api.call('read', 'sys/audit')).data?.[`${path.slice('sys/audit/'.length)}/`];
    return isObject(device) ? device : undefined;
  },
  write: async (api, declared, current) => {
    if (current !== undefined)
      throw new CliError(
        2,
        `${declared.path} already exists with other settings, which can't be changed: disable it first`,
      );
    await api.call('write', declared.path, declared.data);
  },
};

function requireSameType({ path, data }: DeclaredResource, current: JsonObject): void {
  const desired = data['type'] === 'kv-v2' ? 'kv' : data['type'];
  if (formatValue(current['type']) !== formatValue(desired))
    throw new CliError(2, `${path} has another type, which can't be changed: unmount it first`);
}
