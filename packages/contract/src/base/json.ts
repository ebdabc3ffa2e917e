export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
/** A JSON object. Properties with undefined values are omitted when it is serialized. */
export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isRawNumber(value);
}

/** Parses JSON, or returns undefined. It discards the parser's error, which may quote a secret. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Like {@link tryParseJson}, but also returns undefined for a value that is not an object. */
export function tryParseJsonObject(text: string): JsonObject | undefined {
  const value = tryParseJson(text);
  return isJsonObject(value) ? value : undefined;
}

/** Returns the named field if it is an object. */
export function getObjectField(object: JsonObject, name: string): JsonObject | undefined {
  const value = object[name];
  return isJsonObject(value) ? value : undefined;
}

/** Returns the objects in the named field, or an empty array if the field is not an array. */
export function getObjectArrayField(object: JsonObject | undefined, name: string): readonly JsonObject[] {
  const value = object?.[name];
  return Array.isArray(value) ? value.filter(isJsonObject) : [];
}

/** Returns the strings in the named field, or an empty array if the field is not an array. */
export function getStringArrayField(object: JsonObject | undefined, name: string): readonly string[] {
  const value = object?.[name];
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}

/** Applies a JSON merge patch (RFC 7396): objects are merged, null removes a member, and other values replace it. */
export function mergePatch(target: JsonObject, patch: JsonObject): JsonObject {
  // Use an object without a prototype, so that `__proto__` is an ordinary key.
  const merged: { [key: string]: Json | undefined } = Object.assign(Object.create(null), target);
  for (const key of Object.keys(patch)) {
    const change = patch[key];
    if (change === null || change === undefined) delete merged[key];
    else if (isJsonObject(change)) {
      const before = merged[key];
      merged[key] = mergePatch(isJsonObject(before) ? before : {}, change);
    } else merged[key] = change;
  }
  return merged;
}

/** Returns null for an empty list, as Vault does in some response fields. */
export function nullIfEmpty(list: readonly string[]): readonly string[] | null {
  return list.length === 0 ? null : list;
}

/** A JSON number held as its source text. `JSON.stringify` writes the text unchanged. */
export type RawNumber = { readonly rawJSON: string };

declare global {
  /**
   * JSON source text access, which V8 implements but TypeScript does not declare yet. The console also runs in browsers
   * that lack it. Those pass no source to a reviver, so every number becomes a double.
   */
  interface JSON {
    rawJSON(text: string): RawNumber;
    isRawJSON?(value: unknown): boolean;
    parse(text: string, revive: (key: string, value: unknown, at: { readonly source?: string }) => unknown): unknown;
  }
}

/**
 * Matches every number that might change if it is parsed as a double and printed again. It may also match inside a
 * string, which is harmless: the slower, exact parser is then used.
 */
const inexactCandidate = /(?:^|[:,[])\s*(?:-0|-?\d+[.eE][\d.eE+-]*|-?\d{16,})\s*(?:[,\]}]|$)/;

/**
 * Parses JSON so that `JSON.stringify` reproduces each number as it was written. A number that a double would change,
 * such as `1.10` or `9007199254740993`, becomes a {@link RawNumber}.
 *
 * @throws {SyntaxError} If the text is not JSON. The message may quote the text.
 */
export function parseExactJson(text: string): unknown {
  const parsed: Json = JSON.parse(text);
  // Most secrets have only strings. Searching a large one for numbers takes longer than parsing it.
  if (isJsonObject(parsed) && Object.values(parsed).every((value) => typeof value === 'string')) return parsed;
  // Skip the exact parser if no number needs it, because a `JSON.parse` reviver is several times slower.
  if (!inexactCandidate.test(text)) return parsed;
  return JSON.parse(text, (_key, value, at?: { readonly source?: string }) => {
    const source = at?.source;
    return typeof value === 'number' && source !== undefined && String(value) !== source ? JSON.rawJSON(source) : value;
  });
}

/** Reports whether `value` is a {@link RawNumber}. An ordinary object with a `rawJSON` key is not. */
export function isRawNumber(value: unknown): value is RawNumber {
  return JSON.isRawJSON?.(value) === true;
}
