import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { z } from 'zod';

/**
 * Validates the content of a configuration file.
 *
 * @throws {LockstepError} `invalid-input`, naming the file, the key and the rule. Values are not quoted, because they may be secret.
 */
export function parseConfig<T>(schema: z.ZodType<T>, content: unknown, file: string): T {
  // Disable zod's schema compilation. Each schema is used once per process, so compiling it would only delay startup.
  const result = schema.safeParse(content, { jitless: true });
  if (result.success) return result.data;
  throw new LockstepError('invalid-input', `${resolve(file)}: ${formatIssues(result.error.issues, [])}`);
}

function formatIssues(issues: readonly z.core.$ZodIssue[], parent: readonly PropertyKey[]): string {
  // Prefer the "unrecognized key" error. A typo also causes a "missing key" error, which is less helpful.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0];
  const path = [...parent, ...(issue?.path ?? [])];
  const alternatives = issue?.code === 'invalid_union' ? issue.errors : [];
  const ofSameType = alternatives.find(([first]) => first?.code !== 'invalid_type' || first.path.length > 0);
  if (ofSameType !== undefined) return formatIssues(ofSameType, path);
  return `${z.core.toDotPath(path) || 'the configuration'} ${issue?.message}`;
}

class RuleViolation extends Error {
  readonly path: PropertyKey[];

  constructor(path: PropertyKey[], rule: string) {
    super(rule);
    this.path = path;
  }
}

/**
 * Reports an invalid configuration value from inside {@link withConfigErrorsAsZodIssues}. `path` is relative to the value being
 * transformed.
 */
export function rejectConfigValue(path: PropertyKey[], rule: string): never {
  throw new RuleViolation(path, rule);
}

/** Wraps a zod transform so that calls to {@link rejectConfigValue} inside it become validation issues. */
export function withConfigErrorsAsZodIssues<In, Out>(
  transform: (value: In) => Out,
): (value: In, context: z.RefinementCtx) => Out {
  return (value, context) => {
    try {
      return transform(value);
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      context.addIssue({ code: 'custom', path: error.path, message: error.message });
      return z.NEVER;
    }
  };
}

export const nonEmptyStringSchema: z.ZodString = z.string('must be a non-empty string').min(1);
export const booleanSchema: z.ZodBoolean = z.boolean('must be true or false');
export const sha256HexSchema: z.ZodString = createPatternSchema(/^[0-9a-f]{64}$/, '64 hexadecimal digits');
export const identifierSchema: z.ZodString = createPatternSchema(
  /^[\w.-]{1,128}$/,
  'at most 128 letters, digits, dots, dashes and underscores',
);

export function createPatternSchema(pattern: RegExp, rule: string): z.ZodString {
  return nonEmptyStringSchema.regex(pattern, `must be ${rule}`);
}

/** Returns an object schema that rejects unknown keys with an error that lists the known ones. */
export function createConfigSectionSchema<Shape extends z.ZodRawShape>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> {
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `has unknown keys: ${issue.keys.join(', ')} (known: ${Object.keys(shape).join(', ')})`
        : 'must be an object',
  });
}

export function createListSchema<Item extends z.ZodType>(item: Item): z.ZodArray<Item> {
  return z.array(item, 'must be a list');
}

export function areUnique(values: readonly unknown[]): boolean {
  return new Set(values).size === values.length;
}

/** Returns a schema that resolves a path against the directory of the configuration file. */
export function createFilePathSchema(configFile: string): z.ZodType<string, string> {
  return nonEmptyStringSchema.transform((path) => resolve(dirname(configFile), path));
}

/** Returns a schema that accepts a file path and yields the content of that file. */
export function createFileContentSchema(configFile: string): z.ZodType<string, string> {
  return nonEmptyStringSchema.transform(
    withConfigErrorsAsZodIssues((path) => readReferencedFile(configFile, path, [])),
  );
}

/**
 * Reads a file relative to the configuration file. A read error is reported as an invalid value of the setting `key`.
 */
export function readReferencedFile(configFile: string, relativePath: string, key: PropertyKey[]): string {
  const path = resolve(dirname(configFile), relativePath);
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    return rejectConfigValue(
      key,
      `names ${path}, which can't be read: ${cause instanceof Error ? cause.message : String(cause)}`,
    );
  }
}
