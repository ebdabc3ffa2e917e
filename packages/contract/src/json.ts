export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** For the fields where Vault returns null instead of an empty list. */
export function orNull(list: readonly string[]): readonly string[] | null {
  return list.length === 0 ? null : list;
}
