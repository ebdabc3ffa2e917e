import type { JsonObject } from '@lockstep/client/client';
import type { Api } from '../../api.ts';
import { isObject } from '../../api.ts';
import { localFailure } from '../../failure.ts';
import { spelled } from '../../output.ts';
import { withOlderNames } from '../compare.ts';
import { settled } from '../values.ts';
import { objectAt } from '../writable-paths.ts';
import { found, type Kind } from './kind.ts';

/** Manages resources that are read and written at one path: roles, configurations, quotas and policies. */
export const objects: Kind = {
  read: async (api, { path, data }) => {
    const now = await found(api, path);
    await requireKnown(
      api,
      path,
      Object.keys(data).filter((field) => now?.[field] === undefined),
    );
    if (now === undefined) return undefined;
    // Database connections accept these fields at the top level but return them nested.
    const details = now['connection_details'];
    return isObject(details) ? { ...details, ...now } : withOlderNames(now);
  },
  // Write-only fields, such as passwords, cannot be compared. Null is compared, because an emptied list or map reads as
  // null.
  compared: ({ data }, now) => Object.fromEntries(Object.entries(data).filter(([field]) => now[field] !== undefined)),
  make: async (api, { path, data }, now) => {
    // Do not reset an existing account's password: the user or rotate-root may have changed it.
    const { password: _, ...others } = data;
    const isSameAccount =
      now !== undefined && now['password'] === undefined && (data['username'] ?? now['username']) === now['username'];
    // Transit ignores a write to a key that exists. Its settings have their own path.
    const isTransitKey = now?.['supports_encryption'] !== undefined;
    await api.call('write', isTransitKey ? `${path}/config` : path, settled(isSameAccount ? others : data, now ?? {}));
  },
};

/**
 * Rejects unknown fields. The server only warns about them, so a misspelled restriction would be dropped without
 * showing as drift.
 */
async function requireKnown(api: Api, path: string, fields: readonly string[]): Promise<void> {
  if (fields.length === 0) return;
  const help = (await found(api, `sys/internal/help/${path}`)) ?? {};
  const [route, ...more] = Object.values(objectAt(help, 'openapi', 'paths')).filter(isObject);
  if (route === undefined || more.length > 0) return;
  const schema = objectAt(route, 'post', 'requestBody', 'content', 'application/json', 'schema');
  if (schema['properties'] === undefined || schema['additionalProperties'] === true) return;
  const unknown = fields.filter((field) => !Object.hasOwn(objectAt(schema, 'properties'), field));
  if (unknown.length > 0) throw localFailure(`there is no field ${unknown.join(', ')}`, 'See lockstep schema.');
}

/** Manages KV secrets. Undeclared fields are preserved. */
export const secrets: Kind = {
  read: async (api, { path }) => {
    const at = await secretPath(api, path);
    const data = await found(api, at.read);
    const values = at.isVersioned ? data?.['data'] : data;
    return isObject(values) ? values : undefined;
  },
  make: async (api, { path, data }, now = {}) => {
    const at = await secretPath(api, path);
    const values = { ...now, ...settled(data, now) };
    await api.call('write', at.read, at.isVersioned ? { data: values } : values);
  },
};

/** Resolves a secret's API path and KV version, with the same mount lookup as `kv get`. */
async function secretPath(api: Api, path: string): Promise<{ readonly read: string; readonly isVersioned: boolean }> {
  const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
  const mount = spelled(data['path'] ?? '');
  const isVersioned = (data['options'] as JsonObject | null)?.['version'] === '2';
  return { read: isVersioned ? `${mount}data/${path.slice(mount.length)}` : path, isVersioned };
}
