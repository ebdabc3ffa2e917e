import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { formatValue } from '../../program/output.ts';
import { getNestedObject, isConfigurationPath, type RouteSchema } from './writable-paths.ts';

/** The key of a database connection's own settings. It is a symbol because a setting can have any name. */
export const connectionSettings: unique symbol = Symbol('connection settings');

/** A resource as it was read, under the field names of a write request. */
export type ResourceState = JsonObject & { readonly [connectionSettings]?: JsonObject };

/** Returns the fields that a database connection stores without declaring them. Undefined for other resources. */
export const getConnectionSettings = (current: ResourceState): JsonObject | undefined => current[connectionSettings];

/**
 * Returns the default of each writable field that a resource's declaration omits. Returns none if the server does not
 * publish its defaults, because a guess could turn off a restriction.
 *
 * @param current - The resource as read from the server. Fields that it lacks have no entry in the result.
 */
export function getDefaultsForOmittedFields(
  { template, fields, canResetFields }: Pick<RouteSchema, 'template' | 'fields' | 'canResetFields'>,
  { path, data }: { readonly path: string; readonly data: JsonObject },
  current: JsonObject,
): JsonObject {
  if (!isConfigurationPath(template) || !canResetFields) return {};
  const declared = new Set(Object.keys(data).map((name) => getCanonicalFieldName(fields, name)));
  const [, parameter] = /\{(\w+)\}$/.exec(template) ?? [];
  const given = parameter === undefined ? data : { ...data, [parameter]: path.split('/').at(-1)?.toLowerCase() };
  // Include the fields of the resource's `/config` path, such as a transit key's `deletion_allowed`.
  const writable = Object.keys({ ...fields, ...getConnectionSettings(current), deletion_allowed: {} });
  return Object.fromEntries(
    writable
      .filter((name) => name in current && !declared.has(name) && getCanonicalFieldName(fields, name) === name)
      .map((name) => [name, resolveDefault(name, { fields, given, current })]),
  );
}

/** Evaluates a field's `x-lockstep-default`, which is a `CreationDefault` of `@lockstep/contract/fields`. */
function resolveDefault(
  name: string,
  resource: { readonly fields: JsonObject; readonly given: JsonObject; readonly current: JsonObject },
): Json | undefined {
  const { fields, given, current } = resource;
  const { value, sameAs, selectedBy, values, isGenerated } = getNestedObject(fields, name, 'x-lockstep-default');
  const resolveOther = (other: string): Json | undefined => given[other] ?? resolveDefault(other, resource);
  // An upgrade sets `allow_plaintext` where a connection may need it, so an unchanged file must not reset it.
  if (isGenerated === true || name === 'allow_plaintext') return current[name];
  if (typeof sameAs === 'string') return resolveOther(sameAs);
  const selected =
    typeof selectedBy === 'string' && isJsonObject(values) ? values[formatValue(resolveOther(selectedBy))] : value;
  const { default: declared, type, format } = getNestedObject(fields, name);
  // Text can resemble a duration.
  const isText = type === 'string' && format === undefined && typeof current[name] === 'string';
  return selected ?? declared ?? (isText ? '' : getZeroValue(current[name]));
}

/** Resolves a deprecated field name, such as `policies` for `token_policies`. */
export function getCanonicalFieldName(fields: JsonObject, name: string): string {
  return formatValue(getNestedObject(fields, name)['x-alias-of'] ?? name);
}

/** Returns the empty value of the same type as `value`, such as `false` or `[]`. */
export function getZeroValue(value: Json | undefined): Json {
  if (Array.isArray(value)) return [];
  if (isJsonObject(value)) return {};
  if (typeof value === 'boolean') return false;
  if (typeof value === 'number') return 0;
  return /^(\d+[hms])+$/.test(formatValue(value ?? '')) ? '0s' : '';
}
