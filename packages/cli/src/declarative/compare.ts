import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { tryParseDuration } from '@lockstep/contract/duration';
import { isObject } from '../api.ts';
import { formatValue } from '../output.ts';
import { isGeneratedValue } from './values.ts';

export interface FieldDifference {
  readonly field: string;
  readonly now: Json | undefined;
  readonly wanted: Json;
}

/** Returns the declared fields that differ from their current values. Undeclared fields are ignored. */
export function diffFields(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  return Object.entries(desired).flatMap(([field, value]) => {
    if (value === undefined || isEquivalent(current[field], value)) return [];
    return [{ field, now: current[field], wanted: value }];
  });
}

/** Like {@link diffFields}, but a map also differs if it has a key that is not declared. */
export function diffFieldsIncludingExtraMapKeys(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  return Object.entries(desired).flatMap(([field, wanted]) => {
    const now = current[field];
    if (wanted === undefined || (isEquivalent(now, wanted) && !hasUndeclaredKey(now, wanted))) return [];
    return [{ field, now, wanted }];
  });
}

function hasUndeclaredKey(current: Json | undefined, desired: Json): boolean {
  if (!isObject(current) || !isObject(desired)) return false;
  // Treat a key with an empty string as present, because SSH extensions such as `permit-pty` always have empty values.
  return Object.entries(current).some(
    ([key, value]) => !Object.hasOwn(desired, key) && (value === '' || normalizeList(value).length > 0),
  );
}

/** Returns the fields of `desired` whose value in `current` is different. */
export function pickChangedFields(current: JsonObject, desired: JsonObject): JsonObject {
  return Object.fromEntries(
    diffFieldsIncludingExtraMapKeys(current, desired).map(({ field, wanted }) => [field, wanted]),
  );
}

/** Compares fields literally. Used for secret values, in which `60` and `1m` are different. */
export function diffFieldsWithoutNormalizing(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  return Object.entries(desired).flatMap(([field, value = null]) => {
    const isEqual = isGeneratedValue(value)
      ? isEquivalent(current[field], value)
      : isDeepStrictEqual(current[field], value);
    return isEqual ? [] : [{ field, now: current[field], wanted: value }];
  });
}

const legacyNames = ['policies', 'ttl', 'max_ttl', 'period', 'num_uses', 'bound_cidrs'];

/**
 * Adds Vault's legacy field names to a read response, such as `policies` for `token_policies`. Auth roles accept these
 * names but do not always return them.
 */
export function withLegacyFieldNames(read: JsonObject): JsonObject {
  const older = legacyNames.filter((name) => `token_${name}` in read);
  return { ...Object.fromEntries(older.map((name) => [name, read[`token_${name}`]])), ...read };
}

/** Returns whether the server treats two values as equal, such as `1h` and 3600, or "true" and true. */
function isEquivalent(current: Json | undefined, desired: Json): boolean {
  if (isGeneratedValue(desired)) return current !== undefined && current !== null && current !== '';
  if (Array.isArray(desired) || Array.isArray(current))
    return JSON.stringify(normalizeList(current)) === JSON.stringify(normalizeList(desired));
  if (typeof desired === 'object' && desired !== null) {
    const existing =
      typeof current === 'object' && current !== null && !Array.isArray(current) ? (current as JsonObject) : {};
    return diffFields(existing, desired as JsonObject).length === 0;
  }
  if (normalizeText(current) === normalizeText(desired)) return true;
  const [a, b] = [tryParseDuration(current), tryParseDuration(desired)];
  return a !== undefined && a === b;
}

function normalizeList(value: Json | undefined): readonly string[] {
  if (value === undefined || value === null || value === '') return [];
  const parts = Array.isArray(value) ? value.map(normalizeElement) : normalizeText(value).split(',');
  return parts.map((part) => part.trim()).sort();
}

/** Normalizes a list's element. The order of an object's keys does not matter. */
function normalizeElement(value: Json): string {
  return isObject(value)
    ? JSON.stringify(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : normalizeText(value);
}

function normalizeText(value: Json | undefined): string {
  return formatValue(value ?? '').trim();
}
