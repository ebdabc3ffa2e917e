import { asObject, type JsonObject } from '../api/fields.ts';
import type { FormSchema } from './schema.ts';

/** Response fields that an object keeps from its creation. */
const identifyingFields = ['id', 'created_time'];

/** Reports whether two reads of one name are known to show different objects. Not all objects allow that conclusion. */
export function isOtherObject({ fields }: FormSchema, before: JsonObject, after: JsonObject): boolean {
  const fixed = fields.filter(({ isImmutable, isSensitive }) => isImmutable === true && !isSensitive);
  const names = [...identifyingFields, ...fixed.map(({ name }) => name)];
  // A field that is not set yet can still get its first value.
  if (names.some((name) => (before[name] ?? '') !== '' && JSON.stringify(before[name]) !== JSON.stringify(after[name])))
    return true;
  // A transit key has no ID, but each of its versions has a creation time.
  const version = String(before['latest_version']);
  const [first, second] = [before, after].map(({ keys }) => {
    const entry = asObject(keys)[version];
    return asObject(entry)['creation_time'] ?? entry;
  });
  return first !== undefined && second !== undefined && first !== second;
}

/** Reports whether two reads of an object without an ID are equal, so that they do not explain a conflict. */
export function hasHiddenChange(before: JsonObject, after: JsonObject): boolean {
  const hasId = identifyingFields.some((name) => name in before);
  return !hasId && Object.keys(before).length > 0 && JSON.stringify(before) === JSON.stringify(after);
}
