// The plugin catalog in a cluster file, and the mounts that its plugins serve.
import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { type EnvAndFileReferenceSources, resolveFieldValues } from '../values.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

export const catalogPath = 'sys/plugins/catalog';
const fieldNames = ['sha256', 'command', 'args', 'env'];

export const pluginNamePattern = /^(secret|auth|database)\/([\w.-]+)(?:\/v?(\d[\w.+-]*))?$/;

/** Parses an entry of `plugins`. Its path ends with the version, so that a file can declare several versions. */
export function parsePlugin(
  key: string,
  given: JsonObject,
  context: { readonly place: string; readonly references: EnvAndFileReferenceSources },
): DeclaredResource {
  const { place } = context;
  const [, type, name, version] = pluginNamePattern.exec(key) ?? [];
  if (name === undefined)
    throw createLocalError(`${place}: ${key} must be TYPE/NAME or TYPE/NAME/VERSION, such as secret/ldap/v1.2.3`);
  const unknown = Object.keys(given).find((field) => !fieldNames.includes(field));
  if (unknown !== undefined)
    throw createLocalError(`${place}: ${key} has no field ${unknown}; it has ${fieldNames.join(', ')}`);
  const { sha256, command = name, args = [], env = {} } = given;
  if (typeof sha256 !== 'string' || !/^[\da-f]{64}$/i.test(sha256))
    throw createLocalError(`${place}: ${key} must have a sha256 of 64 hexadecimal digits`);
  if (!isJsonObject(env) || Object.values(env).some((value) => isJsonObject(value) && 'generate' in value))
    throw createLocalError(`${place}: env must map variables to text, { env: NAME } or { file: PATH }`);
  const variables = resolveFieldValues(env, { ...context, isSecret: true });
  const settings = Object.entries(variables.data).map(([variable, value]) => `${variable}=${formatValue(value)}`);
  return {
    kind: 'plugin',
    path: `${catalogPath}/${type}/${name}${version === undefined ? '' : `/v${version}`}`,
    data: { sha256: sha256.toLowerCase(), command, args, ...('env' in given ? { env: settings } : {}) },
    hidden: new Set(['env']),
    unresolved: new Map([...variables.unresolved.values()].map((error) => ['env', error])),
    place,
  };
}

/** Registers plugins. The server does not return `env`, so it is compared by its hash. */
export const pluginHandler: ResourceHandler = {
  read: async (api, { path }) => await readPlugin(api, path.slice(catalogPath.length + 1)),
  comparableFields: ({ data: { sha256, command, args, env } }, current) => {
    const removesEnv = isEmptyList(env) && current['env_set'] === true;
    return { sha256, command, args, ...(removesEnv ? { env_set: false } : {}) };
  },
  findWriteOnlyFields: (_, { path, data }) => {
    const [type, name, version] = path.slice(catalogPath.length + 1).split('/');
    const names = 'env' in data && !isEmptyList(data['env']) ? ['env'] : [];
    return {
      path: `${catalogPath}/${type}/${name}`,
      data: { ...data, version },
      version,
      names,
      alwaysSent: names,
      options: [],
      isReplacedWhole: true,
      emptyValue: '{}',
    };
  },
  write: async (api, { path, data }) => {
    const [type, name, version] = path.slice(catalogPath.length + 1).split('/');
    await api.call('write', `${catalogPath}/${type}/${name}`, { ...data, version });
  },
};

function isEmptyList(value: Json | undefined): boolean {
  return Array.isArray(value) && value.length === 0;
}

async function readPlugin(api: ApiClient, key: string): Promise<JsonObject | undefined> {
  const [type, name, version = ''] = key.split('/');
  try {
    const { data = {} } = await api.call('read', `${catalogPath}/${type}/${name}`, { version });
    // Without a version, the server may return another version, a built-in engine or a plugin of the node's
    // configuration.
    return data['version'] === version && data['declarative'] !== true ? data : undefined;
  } catch (error) {
    if (error instanceof CliError && error.status === 404) return undefined;
    throw error;
  }
}

/** Returns the `plugins` section for the catalog. */
export async function exportPlugins(api: ApiClient): Promise<JsonObject> {
  const all: [string, JsonObject][] = [];
  for (const key of parseCatalog((await readIfExists(api, catalogPath)) ?? {})) {
    const { sha256, command, args } = (await readPlugin(api, key)) ?? {};
    // Arguments may hold a secret, so the file leaves them unmanaged.
    const hasArgs = Array.isArray(args) && args.length > 0;
    if (sha256 !== undefined) all.push([key, { sha256, command, ...(hasArgs ? { ignore_changes: ['args'] } : {}) }]);
  }
  return Object.fromEntries(all);
}

/**
 * Lists the catalog's external plugins as `TYPE/NAME[/VERSION]`. Returns none if the token may not read the catalog.
 */
export async function listRegisteredPlugins(api: ApiClient): Promise<readonly string[]> {
  return parseCatalog(await readIfAllowed(api, catalogPath));
}

function parseCatalog({ detailed }: JsonObject): readonly string[] {
  return [detailed]
    .flat()
    .filter(isJsonObject)
    .filter(({ builtin }) => builtin === false)
    .map(({ type, name, version }) => [type, name, version].filter(Boolean).map(formatValue).join('/'));
}

/** Lists the API paths, with a final slash, of the plugin mounts that the token can use. */
export async function listPluginMountPaths(api: ApiClient): Promise<readonly string[]> {
  const { secret, auth } = await readIfAllowed(api, 'sys/internal/ui/mounts');
  const select = (mounts: Json | undefined, prefix: string): readonly string[] =>
    Object.entries(isJsonObject(mounts) ? mounts : {}).flatMap(([path, mount]) =>
      isJsonObject(mount) && isPluginMount(mount) ? [prefix + path] : [],
    );
  return [...select(secret, ''), ...select(auth, 'auth/')];
}

/**
 * Reports whether an external plugin serves a mount that the server has returned.
 * Its type may be that of a built-in engine.
 */
export function isPluginMount({ config }: JsonObject): boolean {
  return isJsonObject(config) && 'plugin_waits_for_standby' in config;
}

/**
 * Reports whether a plugin will serve a declared mount.
 *
 * @param plugins - Paths of `plugin` resources, or results of {@link listRegisteredPlugins}.
 */
export function declaresPluginMount({ kind, path, data }: DeclaredResource, plugins: readonly string[]): boolean {
  const version = getDeclaredPluginVersion(data);
  if (kind !== 'mount') return false;
  if (version !== undefined) return !version.includes('+builtin');
  const prefix = `${path.startsWith('sys/auth/') ? 'auth' : 'secret'}/${formatValue(data['type'])}/`;
  return plugins.some((plugin) => `${plugin.replace(`${catalogPath}/`, '')}/`.startsWith(prefix));
}

/** The API accepts the version inside `config` or next to it, and with or without its `v`. */
export function getDeclaredPluginVersion({ plugin_version: outer, config }: JsonObject): string | undefined {
  const version = outer ?? (isJsonObject(config) ? config['plugin_version'] : undefined);
  return version ? formatValue(version).replace(/^(?=\d)/, 'v') : undefined;
}

async function readIfAllowed(api: ApiClient, path: string): Promise<JsonObject> {
  try {
    return (await api.call('read', path)).data ?? {};
  } catch (error) {
    if (error instanceof CliError && (error.status === 403 || error.status === 404)) return {};
    throw error;
  }
}
