import type { JsonObject } from '@lockstep/client/client';

/** Returns a string field of a response. Throws if it is missing or not a string. */
export function requireStringField(response: JsonObject, field: string): string {
  const value = response[field];
  if (typeof value !== 'string') throw new Error(`response has no string field ${field}`);
  return value;
}
