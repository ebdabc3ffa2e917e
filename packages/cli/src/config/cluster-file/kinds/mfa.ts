import type { Json, JsonObject } from '@lockstep/client/client';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { pickChangedFields } from '../compare.ts';
import { formatNameReference, isIdentityId } from '../identity-names.ts';
import { listResourceNames } from '../list-resources.ts';
import { findName, resolveIds } from './identity.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** A method's path in a plan ends with its name. The API addresses it by an ID that the server generates. */
export const mfaMethodFolder = 'identity/mfa/method/totp';
export const mfaEnforcementFolder = 'identity/mfa/login-enforcement';

/** The fields of a method in a cluster file, with their defaults. */
export const mfaMethodDefaults: JsonObject = {
  issuer: '',
  algorithm: 'SHA1',
  digits: 6,
  period: 30,
  skew: 1,
  key_size: 20,
  qr_size: 200,
  max_validation_attempts: 5,
};

/** The fields of an enforcement in a cluster file, with their defaults. */
export const mfaEnforcementDefaults: JsonObject = { methods: [], auth: [], auth_types: [], groups: [], entities: [] };

/** Manages TOTP methods by name. A method without a name is declared by its ID. */
export const mfaMethodHandler: ResourceHandler = {
  read: async (api, { path }) =>
    (await listMethods(api)).get(formatMethodReference(path.slice(mfaMethodFolder.length + 1))),
  addDefaults: (_, { data }, current) => ({ ...pickChangedFields(current, mfaMethodDefaults), ...data }),
  write: async (api, { path, data }, current) => {
    const name = path.slice(mfaMethodFolder.length + 1);
    if (current === undefined) await api.call('write', mfaMethodFolder, { ...data, method_name: name });
    else await api.call('write', `${mfaMethodFolder}/${formatValue(current['id'])}`, data);
  },
};

/** Manages login enforcements. The file uses names and mount paths, and the API uses IDs and accessors. */
export const mfaEnforcementHandler: ResourceHandler = {
  read: (api, { path }) => readEnforcement(api, path),
  addDefaults: (_, { data }, current) => ({ ...pickChangedFields(current, mfaEnforcementDefaults), ...data }),
  write: async (api, { path, data }) => {
    const methods = await listMethods(api);
    const mounts = await listAuthMounts(api);
    await api.call('write', path, {
      mfa_method_ids: toList(data['methods']).map((name) => requireEntry(methods, name, 'MFA method')['id'] ?? ''),
      auth_method_accessors: toList(data['auth']).map(
        (name) => requireEntry(mounts, name, 'auth mount')['accessor'] ?? '',
      ),
      auth_method_types: toList(data['auth_types']),
      identity_group_ids: await resolveIds(api, 'group', data['groups'] ?? []),
      identity_entity_ids: await resolveIds(api, 'entity', data['entities'] ?? []),
    });
  },
};

/** Returns the `mfa` section for the client's namespace. */
export async function exportMfa(api: ApiClient): Promise<JsonObject> {
  const omitDefaults = (current: JsonObject, defaults: JsonObject): JsonObject =>
    Object.fromEntries(Object.keys(pickChangedFields(current, defaults)).map((field) => [field, current[field]]));
  const section = [...(await listMethods(api))]
    .filter(([, method]) => method['namespace_path'] === api.namespace)
    .map(([, method]): readonly [string, JsonObject] => [
      `methods/${getMethodName(method)}`,
      { issuer: method['issuer'], ...omitDefaults(method, mfaMethodDefaults) },
    ]);
  for (const name of await listResourceNames(api, mfaEnforcementFolder)) {
    const enforcement = await readEnforcement(api, `${mfaEnforcementFolder}/${name}`);
    if (enforcement !== undefined)
      section.push([`enforcements/${name}`, omitDefaults(enforcement, mfaEnforcementDefaults)]);
  }
  return Object.fromEntries(section);
}

/** Omits the methods, mounts, groups and entities that no longer exist. */
async function readEnforcement(api: ApiClient, path: string): Promise<JsonObject | undefined> {
  const current = await readIfExists(api, path);
  if (current === undefined) return undefined;
  const selectNames = (all: ReadonlyMap<string, JsonObject>, key: string, field: string): readonly string[] =>
    [...all].filter(([, item]) => toList(current[field]).includes(formatValue(item[key]))).map(([name]) => name);
  const findNames = async (kind: 'entity' | 'group'): Promise<readonly string[]> => {
    const names: (string | undefined)[] = [];
    for (const id of toList(current[`identity_${kind}_ids`])) names.push(await findName(api, kind, id));
    return names.filter((name) => name !== undefined);
  };
  return {
    methods: selectNames(await listMethods(api), 'id', 'mfa_method_ids'),
    auth: selectNames(await listAuthMounts(api), 'accessor', 'auth_method_accessors'),
    auth_types: toList(current['auth_method_types']),
    groups: await findNames('group'),
    entities: await findNames('entity'),
  };
}

/** Lists the methods by the text that refers to them. An ancestor's method has one leading `../` for each level. */
async function listMethods(api: ApiClient): Promise<ReadonlyMap<string, JsonObject>> {
  const { data = {} } = await api.call('list', mfaMethodFolder).catch((error: unknown) => {
    if (error instanceof CliError && error.status === 404) return { data: {} };
    throw error;
  });
  const methods = Object.values(getObjectField(data, 'key_info') ?? {}).filter(isJsonObject);
  return new Map(
    methods.map((method) => {
      const levels = api.namespace.slice(formatValue(method['namespace_path']).length).replaceAll(/[^/]+/g, '..');
      return [levels + formatMethodReference(getMethodName(method)), method];
    }),
  );
}

const getMethodName = ({ name, id }: JsonObject): string => formatValue(name || id);

/** An ID needs no prefix, because it stands for the name of a method that has none. */
const formatMethodReference = (name: string): string => (isIdentityId(name) ? name : formatNameReference(name));

/** Lists the auth mounts by their names in the file's `auth` section. */
async function listAuthMounts(api: ApiClient): Promise<ReadonlyMap<string, JsonObject>> {
  const { data = {} } = await api.call('read', 'sys/auth');
  return new Map(
    Object.entries(data).flatMap(([path, mount]) => (isJsonObject(mount) ? [[path.slice(0, -1), mount]] : [])),
  );
}

function requireEntry(all: ReadonlyMap<string, JsonObject>, name: string, kind: string): JsonObject {
  const found = all.get(name);
  if (found === undefined)
    throw new CliError(2, `there is no ${kind} ${name}; there are: ${[...all.keys()].join(', ')}`);
  return found;
}

function toList(value: Json | undefined): readonly string[] {
  return (Array.isArray(value) ? value : value === undefined || value === null ? [] : [value]).map(formatValue);
}
