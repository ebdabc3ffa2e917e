import type { Json, JsonObject } from '@lockstep/client/client';
import { trimLineEnds } from '@lockstep/client/text-decoding';
import { isJsonObject } from '@lockstep/contract/json';
import { parseStrictYaml, requireWordsAsWritten } from '../../config/cluster-file/strict-yaml.ts';
import { createLocalError } from '../../program/failure.ts';
import { decodeFieldValue, readTextFile, requireIntactText } from '../../program/text-input.ts';

/**
 * Reads the `--secrets` file: fields that Vault does not return, keyed by API path. Values may be `env` or `file`
 * references.
 */
export function readImportSecretsFile(
  file: string | undefined,
  environment: { readonly [name: string]: string | undefined },
): ReadonlyMap<string, JsonObject> {
  if (file === undefined) return new Map();
  const yaml = parseStrictYaml(file, readTextFile(file));
  requireWordsAsWritten(yaml, yaml.document.contents);
  const input: unknown = yaml.document.toJS();
  if (!isJsonObject(input)) throw createLocalError(`${file} must map API paths to fields`);
  return new Map(
    Object.entries(input).map(([path, fields]) => {
      if (!isJsonObject(fields)) throw createLocalError(`${file}: ${path} must have fields`);
      const values = Object.entries(fields).map(([name, value]) => [name, resolveValue(`${path}.${name}`, value)]);
      return [path, Object.fromEntries(values) as JsonObject];
    }),
  );

  function resolveValue(name: string, value: Json | undefined): Json {
    // The server would read `null` as an empty value, and erase the stored secret.
    if (value === undefined || value === null) throw createLocalError(`${file}: ${name} has no value`);
    if (!isJsonObject(value)) return value;
    const { env, file: source } = value;
    if (typeof source === 'string') return trimLineEnds(readTextFile(source, { decode: decodeFieldValue }));
    const found = typeof env === 'string' ? environment[env] : undefined;
    if (found === undefined)
      throw createLocalError(`${file}: ${name} requires an environment variable that is not set`);
    return requireIntactText(found, 'environ', `${file}: the variable of ${name}`);
  }
}
