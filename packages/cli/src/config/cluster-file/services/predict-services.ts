// Expands services against the state that a plan will leave, which the server cannot examine yet.
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import { compilePolicy } from '@lockstep/policy/compile';
import { findNeedObstacle } from '@lockstep/service/allows-need';
import type { EnvironmentMount, ServiceEnvironment } from '@lockstep/service/environment';
import { expandHostGroup } from '@lockstep/service/expand-host-group';
import { expandService } from '@lockstep/service/expand-service';
import { getOwnerRecordPath, spiffeMount } from '@lockstep/service/names';
import type { Need } from '@lockstep/service/needs';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import { listNonBuiltInMounts } from '../list-resources.ts';
import { applyStepsTo, parseNames } from '../lockout/planned-state.ts';
import { getMountPath } from '../plan.ts';
import type { PlanStep } from '../plan-step.ts';
import { getNestedObject } from '../writable-paths.ts';
import { listNamedPkiRoles } from './declared-service.ts';

/** What writing a service would do. It is `unknown` if the token may not find out. */
export type ServiceOutcome =
  | { readonly kind: 'accepted'; readonly derived: NonNullable<PlanStep['derived']> }
  | { readonly kind: 'refused'; readonly key: string | undefined; readonly message: string }
  | { readonly kind: 'unknown' };

type Read = (path: string) => Promise<JsonObject | undefined>;

/**
 * Returns a function that predicts the outcome for a service after `steps`, which are those of the client's namespace.
 * It does not check the caller's own access, or the names that a PKI role allows.
 */
export function createServicePredictor(
  api: ApiClient,
  steps: readonly PlanStep[],
  isNewNamespace: boolean,
): (service: ParsedService) => Promise<ServiceOutcome> {
  const read = memoize(async (path) =>
    applyStepsTo(path, isNewNamespace ? undefined : await readIfExists(api, path), steps),
  );
  const listMounts = memoize((table) => listPlannedMounts(isNewNamespace ? undefined : api, table, steps));
  const groupPaths = steps.map(({ path }) => path).filter((path) => path.startsWith('identity/group/'));
  const findOwnerAcl = memoize((owner) => predictGroupAcl(read, owner, groupPaths).catch(ignoreDenial));
  const predict = async (service: ParsedService): Promise<ServiceOutcome> => {
    const mounts = [...(await listMounts('sys/mounts')), ...(await listMounts('sys/auth'))];
    const findMount: ServiceEnvironment['findMount'] = (path) => mounts.find((mount) => path.startsWith(mount.path));
    const objects = new Map<string, JsonObject | undefined>();
    for (const path of [`${spiffeMount}config`, ...listNamedPkiRoles(service).map(({ rolePath }) => rolePath)])
      if (findMount(path) !== undefined) objects.set(path, await read(path));
    const ownerAcl = await findOwnerAcl(service.definition.owner);
    return expandIfAllowed(service, { findMount, readObject: (path) => objects.get(path) }, ownerAcl);
  };
  return async (service) => (await predict(service).catch(ignoreDenial)) ?? { kind: 'unknown' };
}

function expandIfAllowed(
  service: ParsedService,
  environment: ServiceEnvironment,
  ownerAcl: Acl | 'missing' | undefined,
): ServiceOutcome {
  const { owner, runs_on: place } = service.definition;
  try {
    if (ownerAcl === 'missing')
      throw new ServiceError(
        service.name,
        ['owner'],
        `is the group "${owner}", which does not exist; declare it under identity`,
      );
    const { needs, objects } = expandService(
      service,
      environment,
      ({ apiPath: path, capability }) =>
        ownerAcl === undefined || findNeedObstacle(ownerAcl, { path }, capability) === undefined,
    );
    if (ownerAcl !== undefined) requireNeeds(service, needs, ownerAcl);
    for (const group of listPlaceGroups(place)) expandHostGroup(group, [], environment);
    return { kind: 'accepted', derived: objects.map(({ path, data }) => ({ path, data })) };
  } catch (error) {
    if (error instanceof ServiceError) return { kind: 'refused', key: error.field, message: error.message };
    if (!(error instanceof LockstepError)) throw error;
    return { kind: 'refused', key: 'runs_on.hosts', message: `service "${service.name}": ${error.message}` };
  }
}

function requireNeeds({ name, definition: { owner } }: ParsedService, needs: readonly Need[], acl: Acl): void {
  for (const { keyPath, apiPath, capability } of needs) {
    const obstacle = findNeedObstacle(acl, { path: apiPath }, capability);
    const lack = obstacle === 'constrained' ? 'has only with constraints that a service cannot keep' : 'does not have';
    if (obstacle !== undefined)
      throw new ServiceError(
        name,
        keyPath,
        `needs "${capability}" on "${apiPath}", which the owner "${owner}" ${lack}; grant it in a policy of that group, or of its owner record if that has policies`,
      );
  }
}

/** @param api - Undefined if the namespace is still to be created. */
async function listPlannedMounts(
  api: ApiClient | undefined,
  table: string,
  steps: readonly PlanStep[],
): Promise<readonly EnvironmentMount[]> {
  const existing = Object.entries(api === undefined ? {} : await listNonBuiltInMounts(api, table));
  const created = steps.flatMap(({ kind, path, declared }) =>
    kind === 'create' && declared?.kind === 'mount' && path.startsWith(`${table}/`) ? [declared] : [],
  );
  return [...existing.map(([name, data]) => ({ path: `${table}/${name}`, data })), ...created].map((mount) => {
    const type = formatValue(mount.data['type']);
    const version = formatValue(getNestedObject(mount.data, 'options')['version']) === '2' ? 'kv-v2' : 'kv-v1';
    return { path: getMountPath(mount), type: type === 'kv' || type === 'generic' ? version : type };
  });
}

/**
 * Returns the ACL of a group's owner record, or else of the group and its ancestors, or undefined if only the server
 * can evaluate it.
 *
 * @param changedGroups - The API paths of groups that may have become ancestors.
 */
async function predictGroupAcl(
  read: Read,
  name: string,
  changedGroups: readonly string[],
): Promise<Acl | 'missing' | undefined> {
  const readGroup = async (path: string): Promise<JsonObject | undefined> => {
    const group = await read(path);
    return group && { name: path.slice('identity/group/name/'.length), ...group };
  };
  const owner = await readGroup(`identity/group/name/${name}`);
  if (owner === undefined) return 'missing';
  const groups = new Map([[formatValue(owner['name']).toLowerCase(), owner]]);
  // The loop also visits the groups that it adds.
  for (const [groupName, { id, parent_group_ids: parentIds }] of groups)
    for (const path of [...parseNames(parentIds).map((one) => `identity/group/id/${one}`), ...changedGroups]) {
      const other = (await readGroup(path)) ?? {};
      const members = parseNames(other['member_groups'] ?? other['member_group_ids']);
      if (members.some((member) => member === groupName || member === id))
        groups.set(formatValue(other['name']).toLowerCase(), other);
    }
  const records = await Promise.all([...groups.keys()].map((one) => read(getOwnerRecordPath(one))));
  const delegating = records.find((record) => parseNames(record?.['policies']).length > 0);
  if (delegating !== undefined && delegating !== records[0]) return undefined;
  const texts: string[] = [];
  for (const policy of new Set(
    (delegating ? [delegating] : [...groups.values()]).flatMap(({ policies }) => parseNames(policies)),
  )) {
    const { policy: text } = (await read(`sys/policies/acl/${policy}`)) ?? {};
    if (typeof text === 'string' && text !== '') texts.push(text);
  }
  return compileWithoutTemplates(texts);
}

/** Returns undefined if a policy has a template, or an error that its own write will report. */
function compileWithoutTemplates(texts: readonly string[]): Acl | undefined {
  try {
    const policies = texts.map((text) => compilePolicy(text, { allowsIneffectiveDeny: true }));
    return policies.some(({ templates }) => templates.length > 0) ? undefined : buildAcl(policies);
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

function ignoreDenial(error: unknown): undefined {
  if (error instanceof CliError && error.status === 403) return undefined;
  throw error;
}

function memoize<T>(load: (key: string) => Promise<T>): (key: string) => Promise<T> {
  const results = new Map<string, Promise<T>>();
  return (key) => {
    const result = results.get(key) ?? load(key);
    results.set(key, result);
    return result;
  };
}
