// Names what has changed when the server refuses a stale request. The server only compares digests, so the console
// repeats the reads behind the request's precondition, and compares their results.
import { isJsonObject } from '@lockstep/contract/json';
import { formatNames } from '../components/count.ts';
import { asString, type JsonObject } from './fields.ts';
import type { SeenRead } from './precondition.ts';
import { ApiError, hasStatus, isStale, type Requester } from './request.ts';

/** The names inside these responses' fields are not secret. In a secrets engine, they may be part of a value. */
const settingsPathPattern = /^(sys|identity|auth)\//;
/** A longer item of a list, such as a PEM key, is a value rather than a name. */
const itemNameLengthMax = 100;

/** Returns a requester that keeps each read with its state, and adds the differences to a stale request's error. */
export function explainConflicts(send: Requester): Requester {
  return async (path, options = {}) => {
    const { precondition, query, namespace } = options;
    try {
      const response = await send(path, options);
      if (precondition !== undefined) return response;
      const read = { path, data: response.data, query: query ?? {}, namespace };
      return { ...response, state: { ...response.state, reads: [read] } };
    } catch (error) {
      if (error instanceof ApiError && isStale(error) && typeof precondition === 'object' && 'reads' in precondition) {
        const found = await Promise.all(precondition.reads.map((read) => findDifferences(send, read)));
        const differences = [...new Set(found.flat())];
        if (differences.length > 0) error.message += ` Differences: ${formatNames(differences)}.`;
      }
      throw error;
    }
  };
}

async function findDifferences(
  send: Requester,
  { path, data, query, namespace }: SeenRead,
): Promise<readonly string[]> {
  try {
    const latest = await send(path, { query, ...(namespace !== undefined && { namespace }) });
    return compareEntries(data, latest.data, settingsPathPattern.test(path) || 'list' in query);
  } catch (error) {
    // The refusal is reported even if the read fails.
    return hasStatus(error, 404) ? [`${decodeURIComponent(path)} (${'list' in query ? 'now empty' : 'deleted'})`] : [];
  }
}

/** Lists the entries that differ, such as `people > xia (added)`. */
function compareEntries(before: JsonObject, after: JsonObject, descends: boolean): readonly string[] {
  return Object.keys({ ...before, ...after }).flatMap((name) => {
    if (!Object.hasOwn(before, name)) return [`${name} (added)`];
    if (!Object.hasOwn(after, name)) return [`${name} (removed)`];
    if (JSON.stringify(before[name]) === JSON.stringify(after[name])) return [];
    const inner = descends ? compareEntries(toEntries(before[name]), toEntries(after[name]), true) : [];
    return inner.length === 0 ? [`${name} (changed)`] : inner.map((entry) => `${name} > ${entry}`);
  });
}

/** Returns an object's fields, or a list's items by their names. Other values have no entries. */
function toEntries(value: unknown): JsonObject {
  if (!Array.isArray(value)) return isJsonObject(value) ? value : {};
  const named = value.map((item) => [asString(isJsonObject(item) ? item['name'] : item), item] as const);
  return Object.fromEntries(named.filter(([name]) => name !== '' && name.length <= itemNameLengthMax));
}
