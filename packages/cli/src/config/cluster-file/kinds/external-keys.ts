// The section `external_keys`. Each entry declares a config, the settings of its regions, its keys and their grants.
import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { escapeFields } from '@lockstep/reports/cluster-file';
import type { ApiClient } from '../../../connection/api.ts';
import { createLocalError } from '../../../program/failure.ts';
import { getZeroValue } from '../defaults.ts';
import { listFolderEntries } from '../list-resources.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { type EnvAndFileReferenceSources, resolveFieldValues } from '../values.ts';
import { omitFields } from '../write-only.ts';
import { genericResourceHandler } from './objects.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

const folder = 'sys/external-keys/configs';
const credentialFields = ['pin', 'secret_key', 'token'];
/** Fields whose values the server does not return. */
const uncomparedFields = [...credentialFields, 'verify'];

/** Returns the resources of one entry, in the order in which they must be written. */
export function parseExternalKeyConfig(
  name: string,
  input: unknown,
  { place, references }: { readonly place: string; readonly references: EnvAndFileReferenceSources },
): readonly DeclaredResource[] {
  const requireFields = (path: string, value: unknown): JsonObject => {
    if (!isJsonObject(value)) throw createLocalError(`${place}: ${path} must have fields`);
    return value;
  };
  const listChildren = (section: string, value: unknown): readonly (readonly [string, JsonObject])[] =>
    Object.entries(requireFields(`${name}.${section}`, value)).map(([child, fields]) => {
      if (!/^\w[\w.-]*$/.test(child)) throw createLocalError(`${place}: "${child}" in ${section} is not a valid name`);
      return [`${folder}/${name}/${section}/${child}`, requireFields(`${name}.${section}.${child}`, fields)];
    });
  const declare = (path: string, fields: JsonObject): DeclaredResource => {
    const values = resolveFieldValues(fields, { place, references, isSecret: false });
    return { ...values, kind: 'external-key', path, hidden: new Set([...values.hidden, ...credentialFields]), place };
  };
  const { keys = {}, regions = {}, ...config } = requireFields(name, input);
  if (name.includes('/') || typeof config['plugin'] !== 'string')
    throw createLocalError(`${place}: ${name} must be one name, and have a plugin`);
  return [
    declare(`${folder}/${name}`, config),
    ...listChildren('regions', regions).map(([path, fields]) => declare(path, fields)),
    ...listChildren('keys', keys).flatMap(([path, { grants = [], ...key }]): DeclaredResource[] => {
      if (!Array.isArray(grants) || !grants.every((mount) => typeof mount === 'string'))
        throw createLocalError(`${place}: the grants of ${path} must be a list of mount paths`);
      const data = { mounts: normalizeMounts(grants) };
      return [declare(path, key), { kind: 'key-grants', path: `${path}/grants`, data, hidden: new Set(), place }];
    }),
  ];
}

/** Manages a config, the settings of a region, or a key. A write replaces all fields. */
export const externalKeyHandler: ResourceHandler = {
  read: genericResourceHandler.read,
  addDefaults: (_, { data }, current) => {
    const stored = Object.entries(omitFields(current, [...uncomparedFields, 'public_key']));
    return { ...Object.fromEntries(stored.map(([field, value]) => [field, getZeroValue(value)])), ...data };
  },
  comparableFields: ({ data }) => omitFields(data, uncomparedFields),
  findWriteOnlyFields: (_, { path, data }) => {
    const names = credentialFields.filter((field) => field in data);
    return { path, data, names, alwaysSent: names, options: [], isReplacedWhole: true };
  },
  write: async (api, { path, data }, current = {}) => {
    const missing = credentialFields.find((field) => current[field] !== undefined && data[field] === undefined);
    if (missing !== undefined)
      throw createLocalError(`a change needs ${missing}`, `Declare it as { env: NAME }, or as '' to remove it.`);
    await api.call('write', path, Object.fromEntries(Object.entries(data).filter(([, value]) => value !== '')));
  },
};

/** Returns the path of the grants of the key `CONFIG:KEY`, or undefined if the reference has another form. */
export function getGrantsPath(reference: string): string | undefined {
  return /^\w[\w.-]*:\w[\w.-]*$/.test(reference) ? `${folder}/${reference.replace(':', '/keys/')}/grants` : undefined;
}

/** Manages all grants of one key. */
export const keyGrantsHandler: ResourceHandler = {
  read: async (api, { path }) =>
    (await readIfExists(api, path.slice(0, -'/grants'.length))) === undefined
      ? undefined
      : { mounts: normalizeMounts(await listFolderEntries(api, path)) },
  write: async (api, { path, data }, current = {}) => {
    const wanted = getStringArrayField(data, 'mounts');
    const granted = getStringArrayField(current, 'mounts');
    for (const mount of wanted) if (!granted.includes(mount)) await api.call('write', `${path}/${mount}`, {});
    for (const mount of granted) if (!wanted.includes(mount)) await api.call('delete', `${path}/${mount}`);
  },
};

/** Returns the section without its credentials. */
export async function exportExternalKeys(api: ApiClient): Promise<JsonObject> {
  const exportFolder = async (path: string, addFields: (item: string) => Promise<JsonObject>): Promise<JsonObject> => {
    const entries: [string, JsonObject][] = [];
    for (const name of await listFolderEntries(api, path)) {
      const fields = omitFields((await readIfExists(api, `${path}/${name}`)) ?? {}, [
        ...credentialFields,
        'public_key',
      ]);
      entries.push([name, { ...escapeFields(fields), ...(await addFields(`${path}/${name}`)) }]);
    }
    return Object.fromEntries(entries);
  };
  return await exportFolder(folder, async (config) => {
    const regions = await exportFolder(`${config}/regions`, async () => ({}));
    const keys = await exportFolder(`${config}/keys`, async (key) => ({
      grants: normalizeMounts(await listFolderEntries(api, `${key}/grants`)),
    }));
    return { ...(Object.keys(regions).length === 0 ? {} : { regions }), keys };
  });
}

function normalizeMounts(paths: readonly string[]): string[] {
  return [...new Set(paths.map((path) => path.replace(/^\/|\/$/g, '')))].toSorted();
}
