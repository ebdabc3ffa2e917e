import { LockstepError } from '@lockstep/contract/errors';
import { isJsonObject, type Json, type JsonObject, isRawNumber, parseExactJson } from '@lockstep/contract/json';
import { secretDepthMax } from './limits.ts';

/** Maximum JSON size of one version, as in OpenBao. It fits in one transaction together with its metadata. */
export const secretBytesMax: number = 1 * 1024 * 1024;
/**
 * Maximum number of keys in one version, at all levels. Enough for a configuration file, and parses in milliseconds.
 */
export const secretKeysMax = 10_000;
/**
 * Maximum number of JSON values in a secret, the same as in a request body. Patches can grow a secret, so this limit
 * bounds the cost of reading it.
 */
const jsonValuesPerSecretMax = 32_768;
/** Maximum size of one key in secret data. */
export const secretKeyBytesMax = 512;

/**
 * Encodes a secret as UTF-8 JSON with sorted keys, so that equal secrets have equal bytes. All keys are preserved,
 * including `__proto__`.
 *
 * @throws {LockstepError} `too-large` or `invalid-input` if the secret exceeds a limit.
 */
export function encodeSecret(data: JsonObject): Buffer {
  const json = Buffer.from(stringifySorted(data, 1, { keys: 0, values: 0 }));
  if (json.length > secretBytesMax)
    throw new LockstepError('too-large', `data must be at most ${secretBytesMax} bytes of JSON, not ${json.length}`);
  return json;
}

function stringifySorted(value: Json | undefined, depth: number, count: { keys: number; values: number }): string {
  count.values += 1;
  if (count.values > jsonValuesPerSecretMax)
    throw new LockstepError('invalid-input', `data must have at most ${jsonValuesPerSecretMax} values`);
  if (value === undefined) return 'null';
  if (typeof value !== 'object' || value === null || isRawNumber(value)) return JSON.stringify(value);
  if (depth > secretDepthMax)
    throw new LockstepError('invalid-input', `data must be nested at most ${secretDepthMax} levels deep`);
  if (isList(value)) return `[${joinMembers(value.map((item) => stringifySorted(item, depth + 1, count)))}]`;
  const keys = Object.keys(value).sort();
  count.keys += keys.length;
  if (count.keys > secretKeysMax)
    throw new LockstepError('invalid-input', `data must have at most ${secretKeysMax} keys`);
  const members = keys.map((key) => {
    if (Buffer.byteLength(key) > secretKeyBytesMax)
      throw new LockstepError('invalid-input', `data: each key must be at most ${secretKeyBytesMax} bytes long`);
    return `${JSON.stringify(key)}:${stringifySorted(value[key], depth + 1, count)}`;
  });
  return `{${joinMembers(members)}}`;
}

/**
 * Joins strings with commas. Concatenation is faster here than `Array.join`, which would copy nested JSON again at
 * every level.
 */
function joinMembers(members: readonly string[]): string {
  return members.reduce((joined, member, at) => (at === 0 ? member : `${joined},${member}`), '');
}

function isList(value: object): value is readonly Json[] {
  return Array.isArray(value);
}

/** Decodes the output of `encodeSecret`. */
export function decodeSecret(json: Uint8Array): JsonObject {
  return parseExactJson(Buffer.from(json.buffer, json.byteOffset, json.byteLength).toString('utf8')) as JsonObject;
}

/** Returns the key structure of `data`, with null for leaves and for objects deeper than `depth` (0 is unlimited). */
export function extractSubkeys(data: JsonObject, depth: number): JsonObject {
  const subkeys: { [key: string]: Json } = Object.create(null);
  for (const key of Object.keys(data)) {
    const value = data[key];
    const shouldDescend = isJsonObject(value) && Object.keys(value).length > 0 && depth !== 1;
    subkeys[key] = shouldDescend ? extractSubkeys(value, depth === 0 ? 0 : depth - 1) : null;
  }
  return subkeys;
}
