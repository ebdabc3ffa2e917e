import type { JsonObject } from '@lockstep/client/client';
import { diffFields, type FieldDifference, isEquivalent } from '@lockstep/reports/diff-fields';
import { temporaryAccessOption } from '@lockstep/contract/temporary-access';
import type { ApiClient } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';
import { diffFieldsIncludingExtraMapKeys, diffFieldsWithNames, diffFieldsWithoutNormalizing } from './compare.ts';
import { getRoutePath, resolveRequestPath } from './identity-names.ts';
import { caResourceHandler } from './kinds/certificate-authorities.ts';
import { externalKeyHandler, keyGrantsHandler } from './kinds/external-keys.ts';
import { identityResourceHandler } from './kinds/identity.ts';
import type { ResourceHandler } from './kinds/resource-handler.ts';
import { mfaEnforcementHandler, mfaMethodHandler } from './kinds/mfa.ts';
import { auditDeviceHandler, mountResourceHandler } from './kinds/mounts.ts';
import { namespaceAccessHandler, namespaceHandler, namespaceQuotaHandler } from './kinds/namespaces.ts';
import { genericResourceHandler } from './kinds/objects.ts';
import { pluginHandler, isPluginMount } from './kinds/plugins.ts';
import { kvSecretResourceHandler } from './kinds/secrets.ts';
import { serviceHandler } from './kinds/services.ts';
import { type DeclaredResource, withKeptValues } from './declared-resource.ts';
import { type GrantContext, listMissingGrants, warnOfUngrantedCa } from './key-grants.ts';
import { listUnmountedPaths } from './missing-mounts.ts';
import { type KeptResource, planPruning, type PruneOptions } from './prune/plan-pruning.ts';
import { addDefaultPolicy, requireReplaceableMount } from './prune/undeclared.ts';
import { requireUnderivedResources } from './services/derived-paths.ts';
import { planServices, type ServiceWarning } from './services/plan-services.ts';
import { resolveTeamServices } from './services/team-services.ts';
import { withSourceLocation } from './source-location.ts';
import { getNestedObject, readRouteSchema } from './writable-paths.ts';
import {
  omitFields,
  planWriteOnlyFields,
  recordCreatedValues,
  recordPlannedValues,
  type UncomparedFields,
  unconfirmReplacedValues,
  type WriteOnlyPlan,
} from './write-only.ts';
import type { PlanStep } from './plan-step.ts';

export interface Plan {
  /** The changes in their order, with deletions last. */
  readonly steps: readonly PlanStep[];
  readonly kept: readonly KeptResource[];
  readonly warnings: readonly ServiceWarning[];
  /** For each existing resource that can have write-only fields, whether or not it has a step. */
  readonly writeOnly: readonly WriteOnlyPlan[];
}

/** Hides the round trips of a large file, without loading the node like many clients. */
const concurrentReadsMax = 8;
/** One mistake can affect every service. The plan still shows each obstacle. */
const obstacleLinesMax = 20;

const handlers: { readonly [K in DeclaredResource['kind']]: ResourceHandler } = {
  plugin: pluginHandler,
  mount: mountResourceHandler,
  audit: auditDeviceHandler,
  policy: genericResourceHandler,
  object: genericResourceHandler,
  'external-key': externalKeyHandler,
  'key-grants': keyGrantsHandler,
  authority: caResourceHandler,
  identity: identityResourceHandler,
  'mfa-method': mfaMethodHandler,
  'mfa-enforcement': mfaEnforcementHandler,
  secret: kvSecretResourceHandler,
  service: serviceHandler,
  namespace: namespaceHandler,
  quotas: namespaceQuotaHandler,
  access: namespaceAccessHandler,
};

/**
 * Returns the changes needed to make the cluster match the declared resources. With `pruning`, the plan also deletes or
 * reports undeclared resources: in the client's namespace, and in each declared namespace that allows it.
 */
export async function buildPlan(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  pruning?: PruneOptions,
): Promise<Plan> {
  const changes: PlanStep[] = [];
  const warnings: Plan['warnings'][number][] = [];
  const writeOnly: WriteOnlyPlan[] = [];
  const newNamespaces = new Set<string>();
  const children = declared.filter(({ kind }) => kind === 'namespace');
  const pruneSettings = new Map([
    ['', true],
    ...children.map((item) => [getChildNamespace(item), item.prunes] as const),
  ]);
  // Each namespace follows its parent, because the parent declares it.
  for (const [namespace, resources] of Map.groupBy(declared, (resource) => resource.namespace ?? '')) {
    const isNew = newNamespaces.has(namespace);
    const prunes = pruning !== undefined && pruneSettings.get(namespace) === true && !isNew;
    const desired = prunes ? addDefaultPolicy(resources, namespace) : resources;
    const scoped = api.inNamespace(namespace);
    const others = desired.filter(({ kind }) => kind !== 'service');
    if (!isNew) await requireUnderivedResources(scoped, others);
    const { steps, ...found } = await planNamespace(scoped, others, isNew);
    writeOnly.push(...found.writeOnly);
    const context = { earlierSteps: steps, isNewNamespace: isNew };
    const services = await planServices(scoped, await resolveTeamServices(scoped, desired), context);
    changes.push(...steps, ...services.steps);
    warnings.push(...services.warnings);
    for (const { kind, declared: resource } of steps)
      if (kind === 'create' && resource?.kind === 'namespace') newNamespaces.add(getChildNamespace(resource));
  }
  if (pruning === undefined) return { steps: changes, kept: [], warnings, writeOnly };
  for (const namespace of newNamespaces) pruneSettings.delete(namespace);
  const { deletions, kept } = await planPruning(api, declared, { ...pruning, pruneSettings });
  const steps = deletions.map((deletion): PlanStep => ({ ...deletion, kind: 'delete', differences: [] }));
  return { steps: [...changes, ...steps], kept, warnings, writeOnly };
}

/**
 * Throws if the cluster cannot make one of the changes. Call it before applying the first of the steps.
 *
 * @param outcome - Tells the user what has been changed.
 */
export function requirePossibleSteps(steps: readonly PlanStep[], outcome = 'Nothing was changed.'): void {
  const impossible = steps.filter(({ obstacles = [] }) => obstacles.length > 0);
  const lines = impossible.flatMap(({ obstacles = [], place, declared, ...step }) =>
    obstacles.map((obstacle) => `${place ?? declared?.place}: ${getFullPath(step)}: ${obstacle}`),
  );
  if (lines.length === 0) return;
  const omitted = lines.length > obstacleLinesMax ? [`and ${lines.length - obstacleLinesMax} more`] : [];
  throw createLocalError(
    [...lines.slice(0, obstacleLinesMax), ...omitted].join('\n'),
    impossible.every(({ kind, declared }) => kind === 'create' || declared?.kind === 'service')
      ? outcome
      : `${outcome} Declare the current value, list the field in ignore_changes, or replace the resource by hand.`,
  );
}

/** Throws if a step would write a value whose file or variable is missing. */
export function requireResolvedValues(steps: readonly PlanStep[]): void {
  for (const { kind, declared, writeOnly } of steps)
    for (const [field, error] of declared?.unresolved ?? []) {
      // An ignored field that a read returns keeps its current value.
      const isKept = kind === 'change' && declared?.ignored?.includes(field) === true;
      if (writeOnly?.sent.includes(field) || !(isKept || writeOnly?.omitted.includes(field))) throw error;
    }
}

/** Returns the write-only fields of which the plan cannot say whether they differ. */
export function listUncomparedFields({ writeOnly }: Plan): readonly UncomparedFields[] {
  return writeOnly.flatMap(({ uncompared }) => uncompared);
}

/** Stores the missing hashes of the resources that have no step. */
export async function recordUnchangedResources(base: ApiClient, { steps, writeOnly }: Plan): Promise<void> {
  const changed = new Set(steps.map(({ declared }) => declared));
  for (const plan of writeOnly.filter(({ declared }) => !changed.has(declared))) {
    const api = base.inNamespace(plan.declared.namespace ?? '');
    await withSourceLocation(plan.declared, async () => await recordPlannedValues(api, plan));
  }
}

/** Returns the relative path of the namespace that a `namespace` resource declares. */
export function getChildNamespace({ namespace = '', path }: DeclaredResource): string {
  return `${namespace}${path.slice('sys/namespaces/'.length)}/`;
}

/** Returns a step's or resource's API path, preceded by its namespace. */
export function getFullPath({ namespace = '', path }: Pick<PlanStep, 'namespace' | 'path'>): string {
  return `${namespace}${path}`;
}

/** Plans the resources of one namespace. If the namespace is still to be created, none of them exists. */
async function planNamespace(
  api: ApiClient,
  resources: readonly DeclaredResource[],
  isNewNamespace: boolean,
): Promise<Pick<Plan, 'steps' | 'writeOnly'>> {
  const steps: PlanStep[] = [];
  const writeOnly: WriteOnlyPlan[] = [];
  const planned: string[] = [];
  const reading: Promise<ResourcePlan>[] = [];
  for (const resource of resources) {
    // A resource cannot exist yet if its mount is still to be created.
    const isNew = isNewNamespace || planned.some((mount) => `${resource.path}/`.startsWith(mount));
    reading.push(planWithGrants({ api, resources, isNewNamespace }, resource, isNew));
    if (reading.length < concurrentReadsMax && resource.kind !== 'mount' && resource !== resources.at(-1)) continue;
    // Wait for all reads, so that the error is always that of the first resource.
    await Promise.allSettled(reading);
    for (const { step, writeOnly: fields } of await Promise.all(reading.splice(0))) {
      if (fields !== undefined) writeOnly.push(fields);
      if (step !== undefined) steps.push({ ...step, namespace: resource.namespace ?? '' });
      if (step?.kind === 'create' && step.declared?.kind === 'mount') planned.push(getMountPath(step.declared));
    }
  }
  if (isNewNamespace) return { steps, writeOnly };
  const newObjects = steps
    .filter(({ kind, declared }) => kind === 'create' && declared?.kind === 'object')
    .map(({ path }) => path)
    .filter((path) => !planned.some((mount) => `${path}/`.startsWith(mount)));
  const unmounted = await listUnmountedPaths(api, newObjects);
  const obstacles = ['no mount has this path; declare one under mounts or auth'];
  return { steps: steps.map((step) => (unmounted.has(step.path) ? { ...step, obstacles } : step)), writeOnly };
}

/** Returns the path, with a trailing slash, at which a `mount` resource serves requests. */
export function getMountPath({ path }: Pick<DeclaredResource, 'path'>): string {
  return `${path.replace(/^sys\/(mounts\/)?/, '')}/`;
}

interface ResourcePlan {
  /** Undefined if nothing differs. */
  readonly step?: PlanStep;
  readonly writeOnly?: WriteOnlyPlan | undefined;
}

async function planWithGrants(
  context: GrantContext,
  declared: DeclaredResource,
  isNew: boolean,
): Promise<ResourcePlan> {
  const plan = await planResource(context.api, declared, isNew);
  const { step } = plan;
  if (step === undefined) {
    await warnOfUngrantedCa(context, declared);
    return plan;
  }
  const fields = step.differences.map(({ field }) => field);
  const missing = await listMissingGrants(context, declared, fields);
  return missing.length === 0
    ? plan
    : { ...plan, step: { ...step, obstacles: [...(step.obstacles ?? []), ...missing] } };
}

async function planResource(api: ApiClient, declared: DeclaredResource, isNew: boolean): Promise<ResourcePlan> {
  const { path, data } = declared;
  const { read, comparableFields: compared, findWriteOnlyFields } = handlers[declared.kind];
  const current = isNew ? undefined : await withSourceLocation(declared, async () => await read(api, declared));
  if (current === undefined) return { step: { path, kind: 'create', differences: diffFields({}, data), declared } };
  const desired = await withSourceLocation(declared, async () => await resolveDesiredState(api, declared, current));
  const fields = compared === undefined ? desired.data : compared(desired, current);
  for (const [field, error] of declared.unresolved ?? [])
    if (field in fields && declared.ignored?.includes(field) !== true) throw error;
  const readable = getComparator(declared)(current, fields);
  const writeOnly = await withSourceLocation(declared, async () => {
    const found = await findWriteOnlyFields?.(api, declared, current);
    return found && (await planWriteOnlyFields(api, declared, found, { current, differences: readable }));
  });
  if (declared.rewrites === true && (writeOnly?.sent ?? []).length === 0)
    throw createLocalError(`${declared.place}: ${path} declares no write-only field that --rewrite could write`);
  const differences = [...readable, ...(writeOnly?.differences ?? [])];
  if (differences.length === 0) return { writeOnly };
  const impossible = await listImpossibleChanges(api, declared, differences, { current, writeOnly });
  const obstacles = [...impossible, ...(writeOnly?.obstacles ?? [])];
  const reenables = reenablesEntity(path, current, differences);
  return { step: { path, kind: 'change', differences, declared, obstacles, reenables, writeOnly }, writeOnly };
}

/** Removing an alias counts too, because the alias's next login creates a new entity. */
function reenablesEntity(path: string, current: JsonObject, differences: readonly FieldDifference[]): boolean {
  if (!path.startsWith('identity/entity/') || current['disabled'] !== true) return false;
  return differences.some(
    ({ field, now, wanted }) => field === 'disabled' || (field === 'aliases' && !isEquivalent(wanted, now ?? {})),
  );
}

function getComparator({ kind }: DeclaredResource): typeof diffFields {
  if (kind === 'secret') return diffFieldsWithoutNormalizing;
  if (kind === 'identity' || kind === 'mfa-enforcement') return diffFieldsWithNames;
  return kind === 'mount' ? diffFields : diffFieldsIncludingExtraMapKeys;
}

/**
 * Returns the complete desired state of an existing resource. Omitted fields get their defaults, and generated
 * fields and those in `ignore_changes` keep their current values.
 */
async function resolveDesiredState(
  api: ApiClient,
  declared: DeclaredResource,
  current: JsonObject,
): Promise<DeclaredResource> {
  const resource = withKeptValues(declared, current);
  return { ...resource, data: (await handlers[declared.kind].addDefaults?.(api, resource, current)) ?? resource.data };
}

/** Creates, updates or deletes the step's resource. */
export async function applyPlanStep(base: ApiClient, step: PlanStep): Promise<void> {
  const { namespace = '', path, declared, isIrreplaceable, writeOnly } = step;
  const api = base.inNamespace(namespace);
  if (declared === undefined) {
    if (isIrreplaceable !== true) await requireReplaceableMount(api, path);
    await api.call('delete', await resolveRequestPath(api, path));
    return;
  }
  const { read, write } = handlers[declared.kind];
  await withSourceLocation(declared, async () => {
    const current = await read(api, declared);
    if (current === undefined) {
      const [missing] = declared.unresolved?.values() ?? [];
      if (missing !== undefined) throw missing;
      await write(api, declared, undefined);
      return await recordCreation(api, declared);
    }
    const desired = await resolveDesiredState(api, declared, current);
    if (writeOnly !== undefined) await unconfirmReplacedValues(api, writeOnly);
    await write(api, { ...desired, data: omitFields(desired.data, writeOnly?.omitted ?? []) }, current);
    if (writeOnly !== undefined) await recordPlannedValues(api, writeOnly);
    // The resource came into being with its mount, or another client has created it.
    else if (step.kind === 'create') await recordCreation(api, declared);
  });
}

/** Stores the hashes of a new resource's write-only values. Only a read shows which fields those are. */
async function recordCreation(api: ApiClient, declared: DeclaredResource): Promise<void> {
  const { read, findWriteOnlyFields } = handlers[declared.kind];
  if (findWriteOnlyFields === undefined || declared.kind === 'policy') return;
  const found = await findWriteOnlyFields(api, declared, (await read(api, declared)) ?? {});
  if (found !== undefined) await recordCreatedValues(api, declared, found);
}

/** Describes each difference that the cluster cannot apply to an existing resource. The texts contain no values. */
async function listImpossibleChanges(
  api: ApiClient,
  { kind, path, data, rewrites }: DeclaredResource,
  differences: readonly FieldDifference[],
  { current, writeOnly }: { readonly current: JsonObject; readonly writeOnly: WriteOnlyPlan | undefined },
): Promise<readonly string[]> {
  const names = differences.map(({ field }) => field);
  if (kind === 'audit') return [`${names.join(', ')} cannot be changed: disable the device first`];
  if (kind === 'mount') {
    if (names.includes('type')) return ['type cannot be changed: unmount it first, which deletes its data'];
    if (!names.includes('options') || isPluginMount(current)) return [];
    if (current['type'] !== 'aws')
      return ['options cannot be changed: to upgrade to version 2, run lockstep kv enable-versioning'];
    const changed = diffFields(getNestedObject(current, 'options'), getNestedObject(data, 'options'));
    return changed.some(({ field }) => field !== temporaryAccessOption)
      ? [`options cannot be changed, except ${temporaryAccessOption}`]
      : [];
  }
  const schema = kind === 'object' || kind === 'identity' ? await readRouteSchema(api, getRoutePath(path)) : undefined;
  if (schema === undefined) return [];
  if (!schema.isEditable) {
    // A file that has the resource's secret can replace it without a loss, if the user asks for that.
    const hasSecret = writeOnly?.recorded.some((name) => !writeOnly.found.options.includes(name)) === true;
    if (hasSecret && rewrites === true) return [];
    const remedy = hasSecret ? '; to replace it, pass --rewrite' : '';
    return [`${names.join(', ')} cannot be changed, because a write would replace the resource${remedy}`];
  }
  return differences.flatMap(({ field, now }) => {
    const rule = getNestedObject(schema.fields, field)['x-lockstep-immutable'];
    if (rule === 'always') return [`${field} cannot be changed after creation`];
    return rule === 'once-true' && now === true ? [`${field} cannot be turned off`] : [];
  });
}
