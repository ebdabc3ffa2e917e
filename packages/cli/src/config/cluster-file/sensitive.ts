import type { Json, JsonObject } from '@lockstep/client/client';
import { getObjectField, getStringArrayField } from '@lockstep/contract/json';
import { tokenSettingFields } from '@lockstep/contract/token-settings';
import type { ApiClient } from '../../connection/api.ts';
import { readEngineTypes } from '../../api/mounts/engine-types.ts';
import { looksLikeCredential } from '../../program/credential-guess.ts';
import { formatValue } from '../../program/output.ts';
import { declaresPluginMount, listPluginMountPaths, listRegisteredPlugins } from './kinds/plugins.ts';
import { getChildNamespace, getMountPath } from './plan.ts';
import type { PlanStep } from './plan-step.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { getNestedObject, isDeclaredSecret, readRouteSchema, type RouteSchema } from './writable-paths.ts';

type SecretDeclarations = Pick<RouteSchema, 'fields' | 'secretNames'>;
const noDeclarations: SecretDeclarations = { fields: {}, secretNames: [] };

/** Returns the fields of each step whose values must not be printed, because a plan often ends up in CI logs. */
export async function findSensitiveFields(
  api: ApiClient,
  steps: readonly PlanStep[],
): Promise<ReadonlyMap<PlanStep, readonly string[]>> {
  const engineTypes = steps.some(({ declared }) => declared?.kind === 'object')
    ? await readEngineTypes(api)
    : undefined;
  const created = steps.flatMap(({ kind, declared }) =>
    kind === 'create' && (declared?.kind === 'mount' || declared?.kind === 'namespace') ? [declared] : [],
  );
  const inPlugins = engineTypes === undefined ? [] : await listStepsInPluginMounts(api, steps);
  const found = new Map<PlanStep, readonly string[]>();
  for (const step of steps) {
    const { declared, differences } = step;
    // A plugin need not mark its secrets.
    if (inPlugins.includes(step)) {
      found.set(
        step,
        differences
          .filter((item) => !isPlainPluginField(item.field, item.wanted) || declared?.hidden.has(item.field))
          .map(({ field }) => field),
      );
      continue;
    }
    // A server that does not publish engine types does not publish its secret fields either.
    const declarations =
      declared?.kind === 'object' && engineTypes !== undefined
        ? await readSecretDeclarations(api, step, created, engineTypes)
        : noDeclarations;
    const sensitive = differences.filter(
      ({ field, now, wanted }) =>
        declared?.kind === 'secret' ||
        declared?.hidden.has(field) === true ||
        step.writeOnly?.sent.includes(field) === true ||
        [now, wanted].some((value) => isSensitiveField(declarations, field, value)),
    );
    found.set(
      step,
      sensitive.map(({ field }) => field),
    );
  }
  return found;
}

/** Returns the steps for objects in a mount that a plugin serves, or will serve after an earlier step. */
async function listStepsInPluginMounts(api: ApiClient, steps: readonly PlanStep[]): Promise<readonly PlanStep[]> {
  const created = steps.flatMap(({ kind, declared }) =>
    kind === 'create' && declared !== undefined ? [declared] : [],
  );
  const plugins = created.some(({ kind }) => kind === 'mount')
    ? [...created.map(({ path }) => path), ...(await listRegisteredPlugins(api.inNamespace('/')))]
    : [];
  const found: PlanStep[] = [];
  const objects = steps.filter(({ declared }) => declared?.kind === 'object');
  for (const [namespace, own] of Map.groupBy(objects, (step) => step.namespace ?? '')) {
    const mounts = [
      ...(await listPluginMountPaths(api.inNamespace(namespace))),
      ...created
        .filter((item) => (item.namespace ?? '') === namespace && declaresPluginMount(item, plugins))
        .map(getMountPath),
    ];
    found.push(...own.filter(({ path }) => mounts.some((mount) => path.startsWith(mount))));
  }
  return found;
}

/**
 * Reports whether a plugin's field certainly holds no secret: it is a boolean, a TTL or a token setting of Vault's SDK.
 */
export function isPlainPluginField(name: string, value: Json | undefined): boolean {
  return (
    typeof value === 'boolean' ||
    /^(?:(?:default_|max_)?ttl|policies)$/.test(name) ||
    Object.hasOwn(tokenSettingFields, name)
  );
}

/** Reads the declarations of an object's route, or of its engine type if its mount is among those to be `created`. */
async function readSecretDeclarations(
  api: ApiClient,
  { namespace = '', path }: PlanStep,
  created: readonly DeclaredResource[],
  engineTypes: JsonObject,
): Promise<SecretDeclarations> {
  const mount = created.find(
    (item) => item.kind === 'mount' && (item.namespace ?? '') === namespace && path.startsWith(getMountPath(item)),
  );
  if (mount === undefined) {
    // A new namespace has only the built-in mounts, whose routes the current namespace has too.
    const isNew = created.some((item) => item.kind === 'namespace' && getChildNamespace(item) === namespace);
    return (await readRouteSchema(isNew ? api : api.inNamespace(namespace), path)) ?? noDeclarations;
  }
  // The type `kv` can mean either version, so assume the one in which every field is secret.
  const type = formatValue(mount.data['type']).replace(/^kv(-v2)?$/, 'kv-v1');
  const engine = getObjectField(getNestedObject(engineTypes, path.startsWith('auth/') ? 'auth' : 'secret'), type);
  return { fields: {}, secretNames: engine === undefined ? ['.*'] : getStringArrayField(engine, 'secretNames') };
}

function isSensitiveField({ fields, secretNames }: SecretDeclarations, name: string, value: Json | undefined): boolean {
  if (isDeclaredSecret(fields, name)) return true;
  const { type = 'object' } = getNestedObject(fields, name);
  if (type !== 'object') return looksLikeCredential('', value);
  const isNamedSecret =
    typeof value !== 'boolean' && secretNames.some((pattern) => new RegExp(pattern, 'i').test(name));
  return (isNamedSecret && value !== undefined) || looksLikeCredential(name, value);
}
