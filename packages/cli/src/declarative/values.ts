import { randomBytes } from 'node:crypto';
import type { Json, JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { localFailure } from '../failure.ts';

/** Sources for the `env` and `file` references in a cluster file. */
export interface References {
  readonly environment: { readonly [name: string]: string | undefined };
  readonly readText: (file: string) => string;
}

interface Around {
  readonly place: string;
  readonly references: References;
  /** If true, every nested map must be a reference. Resources other than secrets may contain literal maps. */
  readonly isSecret: boolean;
}

/** Prefix that marks a generated value, which never replaces an existing one. */
const generated = '\0generated';
const [drawnMin, drawnMax] = [8, 1024];

/**
 * Resolves `env`, `file` and `generate` references. Returns the values and the names of the fields that used a
 * reference.
 */
export function valuesOf(
  given: JsonObject,
  around: Around,
): { readonly data: JsonObject; readonly hidden: ReadonlySet<string> } {
  const hidden = new Set<string>();
  const entries = Object.entries(given).map(([name, value]) => {
    const found = isObject(value) ? referredTo(name, value, around) : undefined;
    if (found !== undefined) hidden.add(name);
    return [name, found ?? value ?? null];
  });
  return { data: Object.fromEntries(entries), hidden };
}

function referredTo(name: string, given: JsonObject, { place, references, isSecret }: Around): string | undefined {
  const { env, file, generate } = given;
  const isReference = Object.keys(given).length === 1;
  if (isReference && typeof file === 'string') return references.readText(file).replace(/\n$/, '');
  if (isReference && typeof generate === 'number' && generate >= drawnMin && generate <= drawnMax)
    return generated + randomBytes(generate).toString('base64url').slice(0, generate);
  if (isReference && typeof env === 'string') {
    const found = references.environment[env];
    if (found !== undefined) return found;
    throw localFailure(`${place}: ${name} requires the environment variable ${env}, which is not set`);
  }
  if (!isSecret && generate === undefined) return undefined;
  throw localFailure(
    `${place}: ${name} must be a value, { env: NAME }, { file: PATH } or { generate: LENGTH } with ${drawnMin} to ${drawnMax}`,
  );
}

export function isDrawn(value: Json | undefined): boolean {
  return typeof value === 'string' && value.startsWith(generated);
}

/** Returns the values to write. A generated value is used only if the field has no current value. */
export function settled(wanted: JsonObject, now: JsonObject): JsonObject {
  const values = Object.entries(wanted).map(([name, value]) => [
    name,
    typeof value === 'string' && isDrawn(value) ? (now[name] ?? value.slice(generated.length)) : value,
  ]);
  return Object.fromEntries(values);
}
