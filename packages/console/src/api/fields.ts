import { isJsonObject } from '@lockstep/contract/json';

/** An unvalidated JSON object. Fields are converted at the point of use. */
export type JsonObject = { readonly [name: string]: unknown };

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
