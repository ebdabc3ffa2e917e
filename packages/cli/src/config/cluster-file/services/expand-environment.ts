// Turns an entry of `services` that has `$ENV` or `environments` into the ordinary definition of one environment.
import { isJsonObject, type Json, type JsonObject } from '@lockstep/contract/json';
import { definitionKeys } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';

/** The environment of `lockstep run` without `--env`. */
export const defaultEnvironment = 'dev';

const variablePattern = /\$ENV(?!\w)|\$\{ENV\}/g;
/** An entry of these keys under `environments` replaces only the entry of the same name. */
const mergedKeys = ['env', 'files', 'allow'];
/** The settings of a variable, a file or a source that hold a path, or the names of a certificate. */
const sourceKeys = ['from', 'relay', 'common_name', 'alt_names', 'uri_sans'];

export function hasEnvironmentVariable(text: string): boolean {
  return text.search(variablePattern) !== -1;
}

export function replaceEnvironmentVariable(text: string, environment: string): string {
  return text.replaceAll(variablePattern, () => environment);
}

/** Reports whether an entry's definition depends on the environment. */
export function dependsOnEnvironment(entry: JsonObject): boolean {
  return 'environments' in entry || JSON.stringify(replaceInDefinition(entry, '')) !== JSON.stringify(entry);
}

/**
 * Returns the keys that each environment replaces.
 *
 * @throws {ServiceError} If `environments` is malformed.
 */
export function parseOverrides(service: string, { environments }: JsonObject): ReadonlyMap<string, JsonObject> {
  const given = environments ?? {};
  if (!isJsonObject(given))
    throw new ServiceError(service, ['environments'], 'must map the name of an environment to the keys that differ');
  const overrides = new Map<string, JsonObject>();
  for (const [environment, value] of Object.entries(given)) {
    const override = value ?? {};
    const keyPath = ['environments', environment];
    if (!isJsonObject(override)) throw new ServiceError(service, keyPath, 'must have keys of a service, such as env');
    const unknown = Object.keys(override).find((key) => !definitionKeys.some((known) => known === key));
    if (unknown !== undefined)
      throw new ServiceError(service, [...keyPath, unknown], `is unknown; the keys are ${definitionKeys.join(', ')}`);
    overrides.set(environment, override);
  }
  return overrides;
}

/** Returns the definition for one environment. It leaves a malformed value for `parseDefinition` to refuse. */
export function expandEnvironment(entry: JsonObject, environment: string, override: JsonObject = {}): JsonObject {
  const { environments: _, ...common } = entry;
  const replaced = mapValues(override, (value, key) => {
    const shared = common[key];
    return mergedKeys.includes(key) && isJsonObject(shared) && isJsonObject(value) ? { ...shared, ...value } : value;
  });
  return replaceInDefinition({ ...common, ...replaced }, environment);
}

/** Replaces `$ENV` in names, paths and places. Templates, values and the names of fields keep it. */
function replaceInDefinition(definition: JsonObject, environment: string): JsonObject {
  const replace = (text: string): string => replaceEnvironmentVariable(text, environment);
  const replaceAll = (value: Json): Json => {
    if (typeof value === 'string') return replace(value);
    if (isJsonObject(value)) return mapValues(value, replaceAll);
    return Array.isArray(value) ? value.map(replaceAll) : value;
  };
  const replaceInSource = (source: Json): Json => {
    if (typeof source === 'string') return source.replace(/^[^#]*/, replace);
    if (!isJsonObject(source)) return source;
    return mapValues(source, (value, key) => {
      if (key === 'sources' && isJsonObject(value)) return mapValues(value, replaceInSource);
      return sourceKeys.includes(key) ? replaceAll(value) : value;
    });
  };
  return mapValues(definition, (value, key) => {
    if (['owner', 'runs_on', 'env_from', 'peers'].includes(key)) return replaceAll(value);
    if (!isJsonObject(value)) return value;
    if (key === 'env' || key === 'files') return mapValues(value, replaceInSource);
    if (key !== 'allow') return value;
    return Object.fromEntries(Object.entries(value).map(([path, capabilities]) => [replace(path), capabilities]));
  });
}

function mapValues(object: JsonObject, convert: (value: Json, key: string) => Json): JsonObject {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value ?? null, key)]));
}
