// Keeps a cluster file from declaring a policy or role that belongs to a service or host group.
import { getLoginMount } from '@lockstep/service/places';
import {
  appRoleMount,
  getHostGroupRoleName,
  getServicePolicyName,
  getServiceRoleName,
  spiffeMount,
} from '@lockstep/service/names';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ApiClient } from '../../../connection/api.ts';
import { type CliError, createLocalError } from '../../../program/failure.ts';
import { createDerivationFinder } from '../../../workloads/service/derivation.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { normalizePath } from '../unique-resources.ts';
import { isDeclaredService, listNamedPkiRoles } from './declared-service.ts';

/** Throws if the resources include an object that one of their services derives. */
export function requireNoDerivedDeclarations(resources: readonly DeclaredResource[]): void {
  const owners = new Map(
    resources
      .filter(isDeclaredService)
      .flatMap(({ namespace = '', service, place }) =>
        listDerivedPaths(service).map((path) => [namespace + path, `service "${service.name}" at ${place}`] as const),
      ),
  );
  for (const resource of resources) {
    const from = owners.get((resource.namespace ?? '') + getObjectPath(resource));
    if (from !== undefined) throw createDeclarationError(resource, from);
  }
}

/**
 * Throws if the resources, which are of one namespace, include an object that a stored service or host group derives.
 */
export async function requireUnderivedResources(api: ApiClient, resources: readonly DeclaredResource[]): Promise<void> {
  const findDerivation = createDerivationFinder(api);
  for (const resource of resources) {
    const derivation = await findDerivation(getObjectPath(resource));
    if (derivation.kind === 'derived') throw createDeclarationError(resource, derivation.from);
  }
}

/** Returns the path of the object that a resource writes. An AppRole has a path for each of its settings. */
function getObjectPath({ kind, path }: DeclaredResource): string {
  if (kind === 'identity') return path;
  if (kind !== 'policy' && kind !== 'object') return '';
  const normalized = normalizePath(path.replace(/^(auth\/approle\/role\/[^/]+)\/.+$/, '$1'));
  return normalized.startsWith('sys/policies/acl/') ? normalized.toLowerCase() : normalized;
}

function createDeclarationError({ place, namespace = '', path }: DeclaredResource, from: string): CliError {
  return createLocalError(
    `${place}: ${namespace}${path} is derived from the ${from}, and cannot be declared`,
    'Remove it from the file, or give it another name.',
  );
}

/** Lists the objects that a service and its host group derive, provided that the namespace has a SPIFFE mount. */
export function listDerivedPaths(service: ParsedService): readonly string[] {
  const place = service.definition.runs_on;
  const role = getServiceRoleName(service.name);
  return [
    `sys/policies/acl/${getServicePolicyName(service.name)}`,
    `${getLoginMount(place)}role/${role}`,
    ...listNamedPkiRoles(service).map(({ mount }) => `${mount}roles/${role}`),
    ...('hosts' in place ? listPlaceGroups(place).flatMap(listHostGroupPaths) : [`${spiffeMount}role/${role}`]),
  ];
}

export function listHostGroupPaths(group: string): readonly string[] {
  return ['sys/policies/acl/', `${appRoleMount}role/`, `${spiffeMount}role/`].map(
    (folder) => folder + getHostGroupRoleName(group),
  );
}
