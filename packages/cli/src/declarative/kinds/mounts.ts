import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '../../api.ts';
import { Failure } from '../../failure.ts';
import { spelled } from '../../output.ts';
import type { Declared } from '../read-file.ts';
import { found, type Kind } from './kind.ts';

/** Enables and tunes secrets engines and auth methods. */
export const mounts: Kind = {
  read: async (api, { path }) => await found(api, path),
  compared: ({ data }) => {
    const { type, options, config, description } = data;
    return {
      ...(type === 'kv-v2' ? { type: 'kv', options: { version: '2' } } : { type }),
      ...(options === undefined ? {} : { options }),
      ...(config === undefined ? {} : { config }),
      ...(description === undefined ? {} : { description }),
    };
  },
  make: async (api, declared, now) => {
    const { path, data } = declared;
    if (now === undefined) return void (await api.call('write', path, data));
    refuseOtherType(declared, now);
    const { config, description } = data;
    await api.call('write', `${path}/tune`, {
      ...(isObject(config) ? config : {}),
      ...(description === undefined ? {} : { description }),
    });
  },
};

/** Enables audit devices. Existing devices cannot be modified. */
export const auditDevices: Kind = {
  read: async (api, { path }) => {
    const device = (await api.call('read', 'sys/audit')).data?.[`${path.slice('sys/audit/'.length)}/`];
    return isObject(device) ? device : undefined;
  },
  make: async (api, declared, now) => {
    if (now !== undefined)
      throw new Failure(2, `${declared.path} already exists with other settings, which can't be changed: disable it first`);
    await api.call('write', declared.path, declared.data);
  },
};

function refuseOtherType({ path, data }: Declared, now: JsonObject): void {
  const wanted = data['type'] === 'kv-v2' ? 'kv' : data['type'];
  if (spelled(now['type']) !== spelled(wanted))
    throw new Failure(2, `${path} has another type, which can't be changed: unmount it first`);
}
