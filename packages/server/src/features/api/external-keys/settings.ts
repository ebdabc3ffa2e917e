// Conversions between the request fields of a plugin and its stored settings.
import { fieldError } from '@lockstep/contract/errors';
import type { Fields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { MountOption } from '@lockstep/engine-system/facts.generated';
import type { Settings } from './signers/signer-plugin.ts';

export function toSettings(stored: readonly MountOption[]): Settings {
  return Object.fromEntries(stored.map(({ key, value }) => [key, value]));
}

export function toStoredSettings(settings: Settings): readonly MountOption[] {
  return Object.entries(settings).flatMap(([key, value]) => (value === undefined ? [] : [{ key, value }]));
}

/**
 * Applies a request's values to `base`. An empty value removes a setting.
 *
 * @param plugin - The name and the fields of the config's plugin. A value for any other field is refused.
 */
export function mergeSettings(
  base: Settings,
  values: { readonly [field: string]: unknown },
  plugin: { readonly name: string; readonly fields: Fields },
): Settings {
  const given = Object.entries(values).flatMap(([field, value]) => {
    if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean') return [];
    const text = value === '' || value === false ? undefined : String(value);
    if (text !== undefined && !(field in plugin.fields))
      throw fieldError(field, `is not a setting of the plugin ${plugin.name}`);
    return [[field, text] as const];
  });
  return toSettings(toStoredSettings({ ...base, ...Object.fromEntries(given) }));
}

export function formatSettings(stored: readonly MountOption[], fields: Fields): JsonObject {
  return Object.fromEntries(
    stored.map(({ key, value }) => [key, fields[key]?.type === 'string' ? value : JSON.parse(value)]),
  );
}
