export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
/** A JSON object. Properties with undefined values are omitted when it is serialized. */
export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns null for an empty list, as Vault does in some response fields. */
export function nullIfEmpty(list: readonly string[]): readonly string[] | null {
  return list.length === 0 ? null : list;
}
