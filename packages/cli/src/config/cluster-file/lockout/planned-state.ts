import type { Json, JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import type { PlanStep } from '../plan-step.ts';
import { getNestedObject, readRouteSchema } from '../writable-paths.ts';

/**
 * Reads a resource as it will be after the given plan steps. Returns undefined if it does not exist or the caller lacks
 * permission to read it.
 */
export type PlannedStateReader = (path: string, applied: readonly PlanStep[]) => Promise<JsonObject | undefined>;

/**
 * Creates a reader that requests each path once. It throws if the caller cannot read a resource that `plan` changes.
 */
export function createPlannedStateReader(api: ApiClient, plan: readonly PlanStep[]): PlannedStateReader {
  const cache = new Map<string, JsonObject | undefined>();
  const readCurrent = (path: string): Promise<JsonObject | undefined> =>
    readIfExists(api, path).catch((error: unknown) => {
      const isDenied = error instanceof CliError && error.status === 403;
      if (isDenied && !plan.some((step) => isSameResource(step.path, path))) return undefined;
      throw error;
    });
  return async (path, applied) => {
    if (!cache.has(path)) cache.set(path, await readCurrent(path));
    return applyStepsTo(path, cache.get(path), applied);
  };
}

/** Returns a resource as it will be after the steps, or undefined if it will not exist. */
export function applyStepsTo(
  path: string,
  current: JsonObject | undefined,
  steps: readonly PlanStep[],
): JsonObject | undefined {
  let resource = current;
  const paths = [path, ...listIdentityPaths(path, resource)];
  for (const step of steps)
    if (paths.some((known) => isSameResource(step.path, known)))
      resource = step.kind === 'delete' ? undefined : { ...resource, ...getWrittenFields(step) };
  return resource;
}

/** Returns both API paths of an entity or group: by name and by id. */
function listIdentityPaths(path: string, resource: JsonObject = {}): readonly string[] {
  const [prefix] = /^identity\/(?:entity|group)\//.exec(path) ?? [];
  return prefix === undefined ? [] : ['name', 'id'].map((key) => `${prefix}${key}/${formatValue(resource[key])}`);
}

/** Returns the fields that a step changes, including those that it resets to their defaults. */
export function getWrittenFields({ differences }: PlanStep): JsonObject {
  const fields = Object.fromEntries(differences.map(({ field, wanted }) => [field, wanted]));
  const policies = fields['token_policies'] ?? fields['policies'];
  return {
    ...fields,
    ...(policies === undefined ? {} : { token_policies: policies }),
    ...(fields['rules'] === undefined ? {} : { policy: fields['rules'] }),
  };
}

/** The fields that list the policies of a role, user or group of an auth method, by API path. */
export type PolicyFieldsByPath = ReadonlyMap<string, readonly string[]>;

/** Reads which fields the server declares as policy lists. Omits aliases, and paths without a declaration. */
export async function readPolicyFields(api: ApiClient, plan: readonly PlanStep[]): Promise<PolicyFieldsByPath> {
  const found = new Map<string, readonly string[]>();
  for (const { path } of plan.filter((step) => step.path.startsWith('auth/'))) {
    const { fields = {} } = (await readRouteSchema(api, path)) ?? {};
    const names = Object.keys(fields).filter((name) => {
      const schema = getNestedObject(fields, name);
      return schema['x-lockstep-grants-policies'] === 'names' && !('x-alias-of' in schema);
    });
    if (names.length > 0) found.set(path, names);
  }
  return found;
}

/** Compares API paths, ignoring letter case and the legacy prefix of policies. */
export function isSameResource(a: string, b: string): boolean {
  return normalizePath(a) === normalizePath(b);
}

function normalizePath(path: string): string {
  return path.toLowerCase().replace(/^sys\/policy\//, 'sys/policies/acl/');
}

/** Parses a list or a comma-separated string into lower-case names. */
export function parseNames(value: Json | undefined): readonly string[] {
  const items = Array.isArray(value) ? value.map((item) => formatValue(item)) : formatValue(value ?? '').split(',');
  return items.map((item) => item.trim().toLowerCase()).filter((item) => item !== '');
}
