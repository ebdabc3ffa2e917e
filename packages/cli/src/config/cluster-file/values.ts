import { randomBytes } from 'node:crypto';
import type { Json, JsonObject } from '@lockstep/client/client';
import { trimLineEnds } from '@lockstep/client/text-decoding';
import { isJsonObject } from '@lockstep/contract/json';
import { literalKey } from '@lockstep/reports/cluster-file';
import { CliError, createLocalError } from '../../program/failure.ts';
import { requireIntactText } from '../../program/text-input.ts';
import type { DeclaredResource } from './declared-resource.ts';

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
   * reference. Fields of other resources can be any map, and those in `literal` are never references.
   */
  readonly isSecret: boolean;
}

const generatedLengthMin = 8;
const generatedLengthMax = 1024;

/** Resolves `env`, `file` and `generate` references, and adds the fields of `literal` as they are. */
export function resolveFieldValues(
  input: JsonObject,
  context: ValueContext,
): Required<Pick<DeclaredResource, 'data' | 'hidden' | 'generated' | 'unresolved'>> {
  const { [literalKey]: given, ...others } = input;
  const [literal, fields] = isJsonObject(given) && !context.isSecret ? [given, others] : [{}, input];
  const hidden = new Set<string>();
  const generated = new Set<string>();
  const unresolved = new Map<string, CliError>();
  const entries = Object.entries(fields).map(([name, value]) => {
    if (Object.hasOwn(literal, name)) throw createLocalError(`${context.place}: ${name} is also under ${literalKey}`);
    const found = resolveField(name, value, context);
    if (found !== undefined) hidden.add(name);
    if (found !== undefined && isJsonObject(value) && 'generate' in value) generated.add(name);
    if (!(found instanceof CliError)) return [name, found ?? value ?? null];
    unresolved.set(name, found);
    // Use a placeholder for an unresolved reference, so that the plan for a new resource still lists the field.
    return [name, '(unavailable)'];
  });
  return { data: { ...Object.fromEntries(entries), ...literal }, hidden, generated, unresolved };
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
    return trimLineEnds(readText(file));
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
    return randomBytes(generate).toString('base64url').slice(0, generate);
  if (isReference && typeof env === 'string') {
    const found = references.environment[env];
    if (found !== undefined) return requireIntactText(found, 'environ', `${place}: the variable ${env}`);
    return createLocalError(
      `${place}: ${name} requires the environment variable ${env}, which is not set`,
      isSecret ? undefined : `If the map itself is the value, move ${name} under ${literalKey}.`,
    );
  }
  if (!isSecret && generate === undefined) return undefined;
  throw createLocalError(
    `${place}: ${name} must be a value, { env: NAME }, { file: PATH } or { generate: LENGTH } with ${generatedLengthMin} to ${generatedLengthMax}`,
  );
}
