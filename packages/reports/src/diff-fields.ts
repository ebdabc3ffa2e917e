// Compares the fields of a read response with those of a write, for `lockstep plan` and the importer.
import { tryParseDuration } from '@lockstep/contract/duration';
import { isJsonObject, type Json, type JsonObject } from '@lockstep/contract/json';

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
export function isEquivalent(current: Json | undefined, desired: Json): boolean {
  if (Array.isArray(desired) || Array.isArray(current))
    return JSON.stringify(normalizeList(current)) === JSON.stringify(normalizeList(desired));
  if (isJsonObject(desired)) return diffFields(isJsonObject(current) ? current : {}, desired).length === 0;
  if (normalizeText(current) === normalizeText(desired)) return true;
  const a = tryParseDuration(current);
  const b = tryParseDuration(desired);
  return a !== undefined && a === b;
}

/** Returns the sorted items of an array or of comma-separated text. */
export function normalizeList(value: Json | undefined): readonly string[] {
  if (value === undefined || value === null || value === '') return [];
  const parts = Array.isArray(value) ? value.map(normalizeElement) : normalizeText(value).split(',');
  return parts.map((part) => part.trim()).sort();
}

/** Normalizes a list's element. The order of an object's keys does not matter. */
function normalizeElement(value: Json): string {
  return isJsonObject(value)
    ? JSON.stringify(
        Object.entries(value)
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([key, item]) => [key, normalizeElement(item ?? null)]),
      )
    : normalizeText(value);
}

function normalizeText(value: Json | undefined): string {
  return typeof value === 'object' && value !== null ? JSON.stringify(value) : String(value ?? '').trim();
}
