import type { JsonObject } from './base/json.ts';

/**
 * Returns a `Route.comparedState` that ignores some fields of a reply.
 *
 * @example
 * comparedState: omitFields('ttl'),
 */
export function omitFields(...names: readonly string[]): (data: JsonObject) => JsonObject {
  return (data) => Object.fromEntries(Object.entries(data).filter(([name]) => !names.includes(name)));
}
