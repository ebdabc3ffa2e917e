import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { withLegacyFieldNames } from '@lockstep/reports/diff-fields';
import { createLocalError } from '../../../program/failure.ts';
import { pickChangedFields } from '../compare.ts';
import {
  connectionSettings,
  getCanonicalFieldName,
  getConnectionSettings,
  getDefaultsForOmittedFields,
  getZeroValue,
  type ResourceState,
} from '../defaults.ts';
import { getNestedObject, isDeclaredSecret, readRouteSchema, type RouteSchema } from '../writable-paths.ts';
import { normalizeDnsFields } from './dns-spellings.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';
import { addTeamDefaults, isTeamPath, toComparableTeam } from './teams.ts';

/** Manages resources that are read and written at one path: roles, configurations, quotas and policies. */
export const genericResourceHandler: ResourceHandler = {
  read: async (api, { path, data }) => {
    const current = await readIfExists(api, path);
    const unreturned = Object.keys(data).filter((field) => current?.[field] === undefined);
    const schema = unreturned.length === 0 ? undefined : await readRouteSchema(api, path);
    if (schema !== undefined) requireKnownFields(schema, unreturned);
    if (current === undefined) return undefined;
    const fields = isTeamPath(path) ? toComparableTeam(current) : toRequestFields(current);
    const restored = unreturned.flatMap((name) => {
      const canonical = getCanonicalFieldName(schema?.fields ?? {}, name);
      if (canonical in fields) return [[name, fields[canonical]]];
      return fieldsOmittedIfEmpty.has(canonical) ? [[name, getZeroValue(data[name])]] : [];
    });
    return { ...fields, ...Object.fromEntries(restored) };
  },
  addDefaults: async (api, declared, current) => {
    if (isTeamPath(declared.path)) return addTeamDefaults(declared, current);
    const schema = declared.kind === 'policy' ? undefined : await readRouteSchema(api, declared.path);
    if (schema === undefined) return declared.data;
    return { ...declared.data, ...pickChangedFields(current, getDefaultsForOmittedFields(schema, declared, current)) };
  },
  // Write-only fields are compared by their hashes. Do not skip null fields: null stands for an empty list or map.
  comparableFields: ({ path, data }, current) => ({
    ...Object.fromEntries(Object.entries(data).filter(([field]) => current[field] !== undefined)),
    // Any write lifts a suspension.
    ...(isSuspended(path, current) ? { suspended: false } : {}),
    // The server adds a final slash to a quota's mount or namespace.
    ...(path.startsWith('sys/quotas/') && typeof data['path'] === 'string' && current['path'] === `${data['path']}/`
      ? { path: current['path'] }
      : {}),
    ...normalizeDnsFields(data, current),
    // The server removes the white space from an AWS policy.
    ...(isSameJsonText(data['policy_document'], current['policy_document'])
      ? { policy_document: current['policy_document'] }
      : {}),
  }),
  findWriteOnlyFields: async (api, { kind, path, data }, current) => {
    const schema = kind === 'policy' ? undefined : await readRouteSchema(api, path);
    const { fields = {}, required = [], isInPlugin = true, keepsOmittedFields = false } = schema ?? {};
    // A boolean, such as `verify_connection`, is an option of the request.
    const names = Object.keys(data).filter(
      (name) =>
        current[name] === undefined &&
        typeof data[name] !== 'boolean' &&
        getNestedObject(fields, name)['type'] !== 'boolean',
    );
    const hasSecrets =
      isInPlugin || schema?.acceptsOtherFields || Object.keys(fields).some((name) => isDeclaredSecret(fields, name));
    if (kind === 'policy' || (names.length === 0 && hasSecrets !== true)) return undefined;
    // A plugin need not mark its secrets, and a free-form field cannot be marked.
    const options = names.filter(
      (name) => !isInPlugin && Object.hasOwn(fields, name) && !isDeclaredSecret(fields, name),
    );
    const canOmit = (name: string): boolean =>
      !required.includes(name) && (isInPlugin || (keepsOmittedFields && !options.includes(name)));
    const alwaysSent = names.filter((name) => !canOmit(name));
    return { path, data, names, alwaysSent, options, isReplacedWhole: !isInPlugin && !keepsOmittedFields };
  },
  write: async (api, { path, data }, current) => {
    // The transit engine ignores a write to an existing encryption key, so update the key's `/config` path instead.
    const isConnection = current !== undefined && getConnectionSettings(current) !== undefined;
    const isTransitKey = !isConnection && current?.['supports_encryption'] !== undefined;
    // A cluster file has only the text of a policy, and a write without this option would turn it off.
    const kept =
      current?.['allow_slashes_in_identity_templates'] === true ? { allow_slashes_in_identity_templates: true } : {};
    // A file has no people, so whoever applies it does not become a team's lead.
    const options = isTeamPath(path) ? { join: false } : {};
    await api.call('write', isTransitKey ? `${path}/config` : path, { ...kept, ...options, ...data });
  },
};

/** Reports whether a role or configuration refuses logins, because a restore has brought it back after its deletion. */
export function isSuspended(path: string, current: JsonObject): boolean {
  return path.startsWith('auth/') && current['suspended'] === true;
}

function isSameJsonText(one: unknown, other: unknown): boolean {
  if (typeof one !== 'string' || typeof other !== 'string') return false;
  try {
    return JSON.stringify(JSON.parse(one)) === JSON.stringify(JSON.parse(other));
  } catch {
    return false;
  }
}

/** Fields that a read response omits if they are empty. Any other absent field is write-only. */
const fieldsOmittedIfEmpty = new Set([
  'allow_plaintext',
  'audience',
  'credential_config',
  'next_external_key_ref',
  'rotate_by',
  'rotation_period',
  'rotation_schedule',
  'rotation_window',
  'second_username',
  'username_template',
  'value',
]);

/**
 * Converts a read response to the field names of a write request, so that the two can be compared. Some fields are
 * named or nested differently in responses.
 */
function toRequestFields(response: JsonObject): ResourceState {
  const { connection_details: details, root_credentials_rotate_statements: statements, groups } = response;
  // An LDAP user's groups are returned sorted, in one string.
  if (typeof groups === 'string') return { ...response, groups: groups.split(',').filter((name) => name !== '') };
  // An OIDC provider returns its complete issuer URL.
  if (response['issuer_origin'] !== undefined) return { ...response, issuer: response['issuer_origin'] };
  // A file has the key with which an AWS mount was set up, and the mount may have rotated it.
  if (response['rotated_from_access_key'] !== undefined)
    return { ...response, access_key: response['rotated_from_access_key'] };
  if (!isJsonObject(details)) return withLegacyFieldNames(response);
  return { ...response, root_rotation_statements: statements, ...details, [connectionSettings]: details };
}

/**
 * Rejects unknown fields. The server would ignore them with only a warning, so a misspelled security setting could go
 * unnoticed.
 */
function requireKnownFields(schema: RouteSchema, names: readonly string[]): void {
  // The route of an owner record takes the whole body only to refuse other keys.
  const acceptsOthers = schema.acceptsOtherFields && schema.template !== 'sys/service-owners/{name}';
  const unknown = acceptsOthers ? [] : names.filter((name) => !Object.hasOwn(schema.fields, name));
  if (unknown.length > 0) throw createLocalError(`there is no field ${unknown.join(', ')}`, 'See lockstep schema.');
}
