import type { JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../api.ts';
import { isObject } from '../../api.ts';
import { createLocalError } from '../../failure.ts';
import { formatValue } from '../../output.ts';
import { withLegacyFieldNames } from '../compare.ts';
import { resolveGeneratedValues } from '../values.ts';
import { getNestedObject } from '../writable-paths.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Manages resources that are read and written at one path: roles, configurations, quotas and policies. */
export const genericResourceHandler: ResourceHandler = {
  read: async (api, { path, data }) => {
    const current = await readIfExists(api, path);
    await requireKnownFields(
      api,
      path,
      Object.keys(data).filter((field) => current?.[field] === undefined),
    );
    if (current === undefined) return undefined;
    // Database connections accept these fields at the top level but return them nested.
    const details = current['connection_details'];
    return isObject(details) ? { ...details, ...current } : withLegacyFieldNames(current);
  },
  // Skip fields that the server does not return, such as passwords. Do not skip null fields: null stands for an empty
  // list or map.
  comparableFields: ({ data }, current) =>
    Object.fromEntries(Object.entries(data).filter(([field]) => current[field] !== undefined)),
  write: async (api, { path, data }, current) => {
    // Do not overwrite an existing account's password. The user or the `rotate-root` endpoint may have changed it.
    const { password: _, ...others } = data;
    const isSameAccount =
      current !== undefined &&
      current['password'] === undefined &&
      (data['username'] ?? current['username']) === current['username'];
    // The transit engine ignores a write to an existing encryption key, so update the key's `/config` path instead.
    const isTransitKey = current?.['supports_encryption'] !== undefined;
    await api.call(
      'write',
      isTransitKey ? `${path}/config` : path,
      resolveGeneratedValues(isSameAccount ? others : data, current ?? {}),
    );
  },
};

/**
 * Rejects unknown fields. The server would ignore them with only a warning, so a misspelled security setting could go
 * unnoticed.
 */
async function requireKnownFields(api: ApiClient, path: string, fields: readonly string[]): Promise<void> {
  if (fields.length === 0) return;
  const help = (await readIfExists(api, `sys/internal/help/${path}`)) ?? {};
  const [route, ...more] = Object.values(getNestedObject(help, 'openapi', 'paths')).filter(isObject);
  if (route === undefined || more.length > 0) return;
  const schema = getNestedObject(route, 'post', 'requestBody', 'content', 'application/json', 'schema');
  if (schema['properties'] === undefined || schema['additionalProperties'] === true) return;
  const unknown = fields.filter((field) => !Object.hasOwn(getNestedObject(schema, 'properties'), field));
  if (unknown.length > 0) throw createLocalError(`there is no field ${unknown.join(', ')}`, 'See lockstep schema.');
}

/** Manages KV secrets. Undeclared fields are preserved. */
export const kvSecretResourceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const location = await secretPath(api, path);
    const data = await readIfExists(api, location.read);
    const values = location.isVersioned ? data?.['data'] : data;
    return isObject(values) ? values : undefined;
  },
  write: async (api, { path, data }, current = {}) => {
    const location = await secretPath(api, path);
    const values = { ...current, ...resolveGeneratedValues(data, current) };
    await api.call('write', location.read, location.isVersioned ? { data: values } : values);
  },
};

/** Resolves a secret's API path and KV version, with the same mount lookup as `kv get`. */
async function secretPath(
  api: ApiClient,
  path: string,
): Promise<{ readonly read: string; readonly isVersioned: boolean }> {
  const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
  const mount = formatValue(data['path'] ?? '');
  const isVersioned = (data['options'] as JsonObject | null)?.['version'] === '2';
  return { read: isVersioned ? `${mount}data/${path.slice(mount.length)}` : path, isVersioned };
}
