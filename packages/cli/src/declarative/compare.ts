import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { type FieldDifference, isEquivalent, normalizeList } from '@lockstep/reports/diff-fields';
import { isJsonObject } from '@lockstep/contract/json';
import { isGeneratedValue } from './values.ts';

/** Like `diffFields`, but a map also differs if it has a key that is not declared. */
export function diffFieldsIncludingExtraMapKeys(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  return Object.entries(desired).flatMap(([field, wanted]) => {
    const now = current[field];
    if (wanted === undefined) return [];
    const isEqual = isGeneratedValue(wanted) ? isSet(now) : isEquivalent(now, wanted) && !hasUndeclaredKey(now, wanted);
    return isEqual ? [] : [{ field, now, wanted }];
  });
}

function hasUndeclaredKey(current: Json | undefined, desired: Json): boolean {
  if (!isJsonObject(current) || !isJsonObject(desired)) return false;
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
    const isEqual = isGeneratedValue(value) ? isSet(current[field]) : isDeepStrictEqual(current[field], value);
    return isEqual ? [] : [{ field, now: current[field], wanted: value }];
  });
}

/** Any existing value satisfies a `generate` reference. */
function isSet(value: Json | undefined): boolean {
  return value !== undefined && value !== null && value !== '';
}
