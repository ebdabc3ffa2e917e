// The entities that the logins of a service create.
//
// A service's deletion also deletes its entities, unless an administrator has edited or contained them. Changing the
// place of such a service, or using its name again, needs `sudo`. Listing the entity in a group of any namespace, an
// OIDC assignment or an MFA enforcement counts as an edit.
import { findAliasByName, listDirectGroups, readEntity } from '@lockstep/auth/identity/read-identity';
import { findAssignment, listNames } from '@lockstep/auth/identity/provider/records';
import type { Alias } from '@lockstep/auth/identity/facts.generated';
import type { ServiceDefinition, ServiceDelivery } from '@lockstep/reports/service-reports';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { filterYielding } from '@lockstep/contract/work-budget';
import { findMountByPath, readMountTable } from '@lockstep/engine-system/mount-table';
import { serviceAliasPrefix } from '@lockstep/service/names';
import { getLoginMount } from '@lockstep/service/places';
import { ServiceError } from '@lockstep/service/service-error';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { readMfaConfigs } from '../../../request/login/mfa-constraints.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';
import type { Scope } from '../../../request/scope.ts';
import { getScanState, scanScopes } from '../../../background/credential-scans.ts';
import { isEntityContained } from '../../../background/credential-holder.ts';

type Reader = Pick<StateReader, 'state'>;

interface PlacedService {
  readonly name: string;
  readonly definition: ServiceDefinition;
  readonly delivery: ServiceDelivery;
}

/** Returns the alias with which a service logs in. Its first login creates it. */
export function findServiceAlias(runtime: Reader, scope: Scope, service: PlacedService): Alias | undefined {
  const place = service.definition.runs_on;
  return findAliasByName(runtime.state(scope.mounts.identity), {
    mountAccessor: findMountByPath(runtime.state(scope.mounts.system), getLoginMount(place))?.view.accessor ?? '',
    name: getAliasName(service, 'hosts' in place),
    isGroupAlias: false,
  });
}

/**
 * Keeps a team from taking what an administrator has put on a service's entity to another place or owner, and from
 * leaving it behind.
 *
 * @throws {ServiceError} `denied` if the entity of the service's name in any auth mount is edited or contained.
 */
export async function requireUneditedEntities(
  runtime: StateReader,
  scope: Scope,
  service: PlacedService,
): Promise<void> {
  const state = runtime.state(scope.mounts.identity);
  const aliases = ignoreConflicts(state, 'a login may create an alias at any time, and an edit changes the entity');
  for (const alias of listAliases(runtime, scope, service, aliases)) {
    if (!(await isAdministered(runtime, scope, alias))) continue;
    const rule = `would log in as the entity ${alias.ownerId}, or leave it, and an administrator has edited or contained that entity; ask someone with sudo to write the service`;
    throw new ServiceError(service.name, ['runs_on'], rule, 'denied');
  }
}

/**
 * Deletes the entities that a service's logins have created, except those that an administrator has edited or
 * contained.
 */
export async function deleteUneditedEntities(requests: NestedRequests, service: PlacedService): Promise<void> {
  const { runtime, scope } = requests;
  for (const alias of listAliases(runtime, scope, service, runtime.state(scope.mounts.identity)))
    if (!(await isAdministered(runtime, scope, alias))) await requests.delete(`identity/entity/id/${alias.ownerId}`);
}

/** Lists the aliases of a service's name in all auth mounts, which includes those of its former places. */
function listAliases(runtime: Reader, scope: Scope, service: PlacedService, identity: ReadableState): readonly Alias[] {
  return readMountTable(runtime.state(scope.mounts.system))
    .mounts.filter(({ kind }) => ['jwt', 'oidc', 'kubernetes', 'spiffe'].includes(kind))
    .flatMap(({ kind, accessor: mountAccessor }) => {
      const name = getAliasName(service, kind === 'spiffe');
      return findAliasByName(identity, { mountAccessor, name, isGroupAlias: false }) ?? [];
    });
}

async function isAdministered(runtime: StateReader, scope: Scope, alias: Alias): Promise<boolean> {
  return (
    isEdited(runtime.state(scope.mounts.identity), alias) ||
    isEntityContained(runtime, scope, alias.ownerId) ||
    (await isListed(runtime, scope, alias.ownerId))
  );
}

function getAliasName({ name, delivery }: PlacedService, isOnHosts: boolean): string {
  return isOnHosts ? (delivery.spiffe?.id ?? '') : serviceAliasPrefix + name;
}

/** Reports whether an OIDC assignment, an MFA enforcement or a group of a descendant namespace lists an entity. */
async function isListed(runtime: StateReader, home: Scope, id: string): Promise<boolean> {
  const own = getScanState(runtime, home.mounts.identity);
  const isAssigned = (name: string): boolean => findAssignment(own, name)?.entityIds.includes(id) === true;
  if ((await filterYielding(listNames(own, 'assignment'), isAssigned)).length > 0) return true;
  if (
    readMfaConfigs(runtime, home).some(({ enforcements }) =>
      enforcements.some(({ entityIds }) => entityIds.includes(id)),
    )
  )
    return true;
  for await (const { mounts } of scanScopes(runtime, home))
    if (listDirectGroups(getScanState(runtime, mounts.identity), id).length > 0) return true;
  return false;
}

function isEdited(state: ReadableState, alias: Alias): boolean {
  const entity = readEntity(state, alias.ownerId);
  if (entity === undefined) return false;
  const { id, name, isDisabled, policies, metadata, aliasIds, mergedIds } = entity;
  const added = [policies, metadata, mergedIds, aliasIds.slice(1), alias.customMetadata, listDirectGroups(state, id)];
  return isDisabled || !name.startsWith('entity_') || added.some(({ length }) => length > 0);
}
