import { randomBytes } from 'node:crypto';
import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { CliError, createLocalError } from '../failure.ts';
import { requireIntactText } from '../text-input.ts';

/** Sources for the `env` and `file` references in a cluster file. */
export interface EnvAndFileReferenceSources {
  readonly environment: { readonly [name: string]: string | undefined };
  readonly readText: (file: string) => string;
}

interface ValueContext {
  readonly place: string;
  readonly references: EnvAndFileReferenceSources;
  /**
   * Whether the resource is a KV secret. A secret's field can be a map only if it is an `env`, `file` or `generate`
   * reference. Fields of other resources can be any map.
   */
  readonly isSecret: boolean;
}

/**
 * Prefix that marks a random value produced by `{ generate: LENGTH }`. Such a value is written only if the field has no
 * value yet.
 */
const generated = '\0generated';
const generatedLengthMin = 8;
const generatedLengthMax = 1024;

/**
 * Resolves `env`, `file` and `generate` references. Returns the values, the names of the fields that used a
 * reference, and an error for each missing variable or file.
 */
export function resolveFieldValues(
  input: JsonObject,
  context: ValueContext,
): {
  readonly data: JsonObject;
  readonly hidden: ReadonlySet<string>;
  readonly unresolved: ReadonlyMap<string, CliError>;
} {
  const hidden = new Set<string>();
  const unresolved = new Map<string, CliError>();
  const entries = Object.entries(input).map(([name, value]) => {
    const found = resolveField(name, value, context);
    if (found !== undefined) hidden.add(name);
    if (!(found instanceof CliError)) return [name, found ?? value ?? null];
    unresolved.set(name, found);
    // Use a placeholder for an unresolved reference, so that the plan for a new resource still lists the field.
    return [name, '(unavailable)'];
  });
  return { data: Object.fromEntries(entries), hidden, unresolved };
}

/** Returns undefined if the value has no reference. A secret's list is data, so its items are not resolved. */
function resolveField(name: string, value: Json | undefined, context: ValueContext): Json | CliError | undefined {
  if (isJsonObject(value)) return resolveReference(name, value, context);
  if (!Array.isArray(value) || context.isSecret) return undefined;
  const items: Json[] = [];
  let hasReference = false;
  for (const item of value) {
    if (isJsonObject(item) && 'generate' in item)
      throw createLocalError(`${context.place}: an item of ${name} must be a value, { env: NAME } or { file: PATH }`);
    const found = isJsonObject(item) ? resolveReference(name, item, context) : undefined;
    if (found instanceof CliError) return found;
    hasReference ||= found !== undefined;
    items.push(found ?? item);
  }
  return hasReference ? items : undefined;
}

function readReferencedFile({ readText }: EnvAndFileReferenceSources, file: string, place: string): string | CliError {
  try {
    return readText(file).replace(/\n$/, '');
  } catch (error) {
    if (error instanceof CliError) return new CliError(error.exitCode, `${place}: ${error.message}`, error.hint);
    throw error;
  }
}

function resolveReference(
  name: string,
  input: JsonObject,
  { place, references, isSecret }: ValueContext,
): string | CliError | undefined {
  const { env, file, generate } = input;
  const isReference = Object.keys(input).length === 1;
  if (isReference && typeof file === 'string') return readReferencedFile(references, file, place);
  if (isReference && typeof generate === 'number' && generate >= generatedLengthMin && generate <= generatedLengthMax)
    return generated + randomBytes(generate).toString('base64url').slice(0, generate);
  if (isReference && typeof env === 'string') {
    const found = references.environment[env];
    if (found !== undefined) return requireIntactText(found, 'environ', `${place}: the variable ${env}`);
    return createLocalError(`${place}: ${name} requires the environment variable ${env}, which is not set`);
  }
  if (!isSecret && generate === undefined) return undefined;
  throw createLocalError(
    `${place}: ${name} must be a value, { env: NAME }, { file: PATH } or { generate: LENGTH } with ${generatedLengthMin} to ${generatedLengthMax}`,
  );
}

export function isGeneratedValue(value: Json | undefined): boolean {
  return typeof value === 'string' && value.startsWith(generated);
}

/** Returns the values to write. A generated value is used only if the field has no current value. */
export function resolveGeneratedValues(desired: JsonObject, current: JsonObject): JsonObject {
  const values = Object.entries(desired).map(([name, value]) => [
    name,
    typeof value === 'string' && isGeneratedValue(value) ? (current[name] ?? value.slice(generated.length)) : value,
  ]);
  return Object.fromEntries(values);
}
