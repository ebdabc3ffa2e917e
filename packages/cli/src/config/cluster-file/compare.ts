import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { type FieldDifference, isEquivalent, normalizeList } from '@lockstep/reports/diff-fields';
import { isJsonObject } from '@lockstep/contract/json';
import { formatValue } from '../../program/output.ts';

/** Like `diffFields`, but a map also differs if it has a key that is not declared. */
export function diffFieldsIncludingExtraMapKeys(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  return Object.entries(desired).flatMap(([field, wanted]) => {
    const now = current[field];
    if (wanted === undefined) return [];
    const isEqual = isEquivalent(now, wanted) && !hasUndeclaredKey(now, wanted);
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
    return isDeepStrictEqual(current[field], value) ? [] : [{ field, now: current[field], wanted: value }];
  });
}

const nameFields = new Set(['members', 'member_groups', 'aliases', 'methods', 'groups', 'entities']);

/** Like `diffFieldsIncludingExtraMapKeys`, but compares names exactly: `mia ` is another entity than `mia`. */
export function diffFieldsWithNames(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  const listNames = (value: Json | undefined): readonly string[] =>
    isJsonObject(value)
      ? Object.entries(value).map(([mount, name]) => JSON.stringify([mount, formatValue(name)]))
      : [value || []].flat().map(formatValue);
  return Object.entries(desired).flatMap(([field, wanted]) => {
    if (wanted === undefined || !nameFields.has(field))
      return diffFieldsIncludingExtraMapKeys(current, { [field]: wanted });
    const now = current[field];
    return isDeepStrictEqual(listNames(now).toSorted(), listNames(wanted).toSorted()) ? [] : [{ field, now, wanted }];
  });
}
