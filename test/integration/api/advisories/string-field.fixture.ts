import { isObject } from '@lockstep/contract/fields';

/** Returns a string field of a response. Throws if it is missing. */
export function getStringField(response: unknown, field: string): string {
  const value = isObject(response) ? response[field] : undefined;
  if (typeof value !== 'string') throw new Error(`response has no string field ${field}`);
  return value;
}
