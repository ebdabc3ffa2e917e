/** An unvalidated JSON object. Fields are converted at the point of use. */
export type JsonObject = { readonly [name: string]: unknown };

/** The global `JSON` object, with the raw number methods that older browsers lack. */
const json: JSON & { rawJSON?(text: string): unknown; isRawJSON?(value: unknown): boolean } = JSON;

/** Parses JSON so that `JSON.stringify` reproduces numbers such as `1.10` and 64-bit integers as they were written. */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) =>
    typeof value === 'number' && context?.source !== undefined && context.source !== String(value)
      ? (json.rawJSON?.(context.source) ?? value)
      : value,
  );
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && json.isRawJSON?.(value) !== true;
}

export function asObject(value: unknown): JsonObject {
  return isJsonObject(value) ? value : {};
}

export function asString(value: unknown): string {
  if (typeof value === 'string') return value;
  return value === undefined || value === null ? '' : (JSON.stringify(value) ?? '');
}

export function asStringArray(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

export function asObjectArray(value: unknown): readonly JsonObject[] {
  return Array.isArray(value) ? value.map(asObject) : [];
}

export function asNumber(value: unknown): number {
  const number = Number(value);
  return Number.isFinite(number) ? number : 0;
}
