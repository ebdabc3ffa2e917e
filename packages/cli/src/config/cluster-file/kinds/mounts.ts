import type { Json, JsonObject } from '@lockstep/client/client';
import { temporaryAccessOption } from '@lockstep/contract/temporary-access';
import { defaultLockout } from '@lockstep/contract/lockout';
import { isJsonObject } from '@lockstep/contract/json';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { pickChangedFields } from '../compare.ts';
import { getZeroValue } from '../defaults.ts';
import { getNestedObject } from '../writable-paths.ts';
import { getDeclaredPluginVersion, isPluginMount } from './plugins.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

const lockoutDefaults: JsonObject = {
  lockout_threshold: defaultLockout.threshold,
  lockout_duration: defaultLockout.lockedMs / 1_000,
  lockout_counter_reset_duration: defaultLockout.resetMs / 1_000,
  lockout_disable: defaultLockout.isOff,
};
const mountDefaults: JsonObject = {
  token_type: 'default-service',
  user_lockout_config: lockoutDefaults,
  plugin_waits_for_standby: true,
};

/** Enables and tunes secrets engines and auth methods. */
export const mountResourceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    return { ...current, config: toTuneRequestConfig(getNestedObject(current, 'config')) };
  },
  addDefaults: (_, { data }, current) => {
    const config = getNestedObject(current, 'config');
    const declared = getNestedObject(data, 'config');
    // A mount's settings may be declared inside `config` or next to it, because the API accepts both.
    const defaults = Object.entries(config).map(([name, value]) => [
      name,
      data[name] ?? mountDefaults[name] ?? getZeroValue(value),
    ]);
    const lockout = declared['user_lockout_config'] ?? data['user_lockout_config'];
    return {
      description: '',
      ...data,
      ...addOptionDefaults(data, current),
      config: {
        ...pickChangedFields(config, Object.fromEntries(defaults)),
        ...declared,
        ...(isJsonObject(lockout) ? { user_lockout_config: { ...lockoutDefaults, ...lockout } } : {}),
      },
    };
  },
  comparableFields: ({ data }, current) => {
    const { type, options, description } = data;
    const { plugin_version: _, ...config } = getNestedObject(data, 'config');
    const version = getDeclaredPluginVersion(data);
    return {
      ...resolveTypeAlias(type),
      ...(version === undefined || (version.includes('+builtin') && !isPluginMount(current))
        ? {}
        : { plugin_version: version }),
      ...(options === undefined ? {} : { options }),
      ...(data['config'] === undefined ? {} : { config }),
      ...(description === undefined ? {} : { description }),
    };
  },
  write: async (api, { path, data }, current) => {
    if (current === undefined) {
      await api.call('write', path, data);
      return;
    }
    const { config, description, options } = data;
    const allowsTemporary = getNestedObject(data, 'options')[temporaryAccessOption];
    await api.call('write', `${path}/tune`, {
      ...(isJsonObject(config) ? config : {}),
      ...(allowsTemporary === undefined ? {} : { options: { [temporaryAccessOption]: allowsTemporary } }),
      ...(isPluginMount(current) ? { plugin_version: getDeclaredPluginVersion(data), options } : {}),
      ...(description === undefined ? {} : { description }),
    });
  },
};

/** Enables audit devices. Existing devices cannot be modified. */
export const auditDeviceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const device = (await api.call('read', 'sys/audit')).data?.[`${path.slice('sys/audit/'.length)}/`];
    return isJsonObject(device) ? device : undefined;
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

/** Converts a mount's `config` from the format of a read response to that of a tune request. */
export function toTuneRequestConfig(config: JsonObject): JsonObject {
  const stored = config['user_lockout_config'];
  if (!isJsonObject(stored)) return config;
  // Read responses prefix the lockout settings with `user_`, and report a default value as zero.
  const settings = Object.entries(lockoutDefaults).map(([name, value]) => [
    name,
    stored[`user_${name}`] === 0 ? value : stored[`user_${name}`],
  ]);
  return { ...config, user_lockout_config: Object.fromEntries(settings) };
}

/** A file that omits `allow_temporary_access` turns it off. No other option has a default. */
function addOptionDefaults(data: JsonObject, current: JsonObject): JsonObject {
  if (getNestedObject(current, 'options')[temporaryAccessOption] === undefined) return {};
  const declared = getNestedObject(data, 'options');
  return { options: { ...declared, [temporaryAccessOption]: declared[temporaryAccessOption] ?? 'false' } };
}

/** The server reports the types `kv-v1` and `kv-v2` as `kv` with a `version` option. */
function resolveTypeAlias(type: Json | undefined): JsonObject {
  const [, version] = /^kv-v([12])$/.exec(formatValue(type ?? '')) ?? [];
  return version === undefined ? { type } : { type: 'kv', options: { version } };
}
