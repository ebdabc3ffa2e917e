import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { tryParseDuration } from '@lockstep/contract/duration';
import { spelled } from '../output.ts';
import { isDrawn } from './values.ts';

export interface Difference {
  readonly field: string;
  readonly now: Json | undefined;
  readonly wanted: Json;
}

/** Returns the declared fields that differ from their current values. Undeclared fields are ignored. */
export function differences(now: JsonObject, wanted: JsonObject): readonly Difference[] {
  return Object.entries(wanted).flatMap(([field, value]) => {
    if (value === undefined || isSame(now[field], value)) return [];
    return [{ field, now: now[field], wanted: value }];
  });
}

/** Compares fields without normalization, for secret values, where `60` differs from `1m`. */
export function exactDifferences(now: JsonObject, wanted: JsonObject): readonly Difference[] {
  return Object.entries(wanted).flatMap(([field, value = null]) => {
    const isEqual = isDrawn(value) ? isSame(now[field], value) : isDeepStrictEqual(now[field], value);
    return isEqual ? [] : [{ field, now: now[field], wanted: value }];
  });
}

const olderNames = ['policies', 'ttl', 'max_ttl', 'period', 'num_uses', 'bound_cidrs'];

/**
 * Adds Vault's legacy field names, such as `policies` for `token_policies`, which auth roles accept but may not return.
 */
export function withOlderNames(read: JsonObject): JsonObject {
  const older = olderNames.filter((name) => `token_${name}` in read);
  return { ...Object.fromEntries(older.map((name) => [name, read[`token_${name}`]])), ...read };
}

/** Returns whether the server treats two values as equal, such as `1h` and 3600, or "true" and true. */
function isSame(now: Json | undefined, wanted: Json): boolean {
  if (isDrawn(wanted)) return now !== undefined && now !== null && now !== '';
  if (Array.isArray(wanted) || Array.isArray(now))
    return JSON.stringify(listOf(now)) === JSON.stringify(listOf(wanted));
  if (typeof wanted === 'object' && wanted !== null) {
    const there = typeof now === 'object' && now !== null && !Array.isArray(now) ? (now as JsonObject) : {};
    return differences(there, wanted as JsonObject).length === 0;
  }
  if (textOf(now) === textOf(wanted)) return true;
  const [a, b] = [tryParseDuration(now), tryParseDuration(wanted)];
  return a !== undefined && a === b;
}

function listOf(value: Json | undefined): readonly string[] {
  if (value === undefined || value === null || value === '') return [];
  const parts = Array.isArray(value) ? value.map(textOf) : textOf(value).split(',');
  return parts.map((part) => part.trim()).sort();
}

function textOf(value: Json | undefined): string {
  return spelled(value ?? '').trim();
}
