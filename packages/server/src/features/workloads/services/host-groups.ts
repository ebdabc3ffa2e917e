// Maintains the AppRole, policy and SPIFFE role of each host group. The group's record refers to them in `derived`.
// A group exists while it has a host or a service.
import { isDeepStrictEqual } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import type { HostIdentity } from '@lockstep/reports/service-reports';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { DerivedObject } from '@lockstep/service/derived-object';
import type { ServiceEnvironment } from '@lockstep/service/environment';
import {
  deriveHostGroupPolicy,
  deriveHostGroupSpiffeRole,
  expandHostGroup,
  type HostedService,
} from '@lockstep/service/expand-host-group';
import {
  appRoleMount,
  getHostGroupRoleName,
  loginAudience,
  requireName,
  spiffeAuthMount,
  spiffeMount,
} from '@lockstep/service/names';
import {
  type DerivedReference,
  type HostGroup,
  type ServiceFact,
  serviceFacts,
} from '../../../apply/services/facts.generated.ts';
import { readHostGroup, readServiceRecord } from '../../../apply/services/records.ts';
import { deleteObjects, findOwned, reconcileObjects } from './derived-objects.ts';
import { loadEnvironment } from './environment.ts';
import { requireRoomInEnvironment } from './team-rules.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';

/**
 * Creates or repairs the objects of a group to which a host is invited. The group then outlasts its services.
 *
 * @throws {LockstepError} `failed-precondition` if a mount is missing, or another object has one of the names.
 */
export async function ensureHostGroup(requests: NestedRequests, name: string): Promise<void> {
  const group = findHostGroup(requests, requireName('group', name));
  await writeHostGroup(requests, { ...group, hasHosts: true }, listHostedServices(requests, group));
}

/** Notes that the last host of a group is removed. A group without services is then deleted with its objects. */
export async function releaseHostGroup(requests: NestedRequests, name: string): Promise<void> {
  const group = findHostGroup(requests, name);
  if (!group.hasHosts) return;
  if (group.services.length === 0) return await deleteHostGroup(requests, group);
  record(requests, { type: 'hostGroupWritten', ...group, hasHosts: false });
}

/** Adds a service to a group, or updates it there. It throws like {@link ensureHostGroup}. */
export async function addHostedService(requests: NestedRequests, name: string, service: HostedService): Promise<void> {
  const group = findHostGroup(requests, name);
  const others = listHostedServices(requests, group).filter((one) => one.name !== service.name);
  await writeHostGroup(requests, group, [...others, service]);
}

/** Removes a service from a group. No missing mount or foreign object prevents that. */
export async function removeHostedService(requests: NestedRequests, name: string, service: string): Promise<void> {
  const group = findHostGroup(requests, name);
  const services = listHostedServices(requests, group).filter((one) => one.name !== service);
  if (services.length === 0 && !group.hasHosts) return await deleteHostGroup(requests, group);
  const derived = await narrowObjects(requests, group, services);
  record(requests, { type: 'hostGroupWritten', ...group, services: services.map((one) => one.name), derived });
}

/**
 * Rewrites a group's objects for its remaining services, and returns the references to those that stay.
 *
 * A removal must succeed where {@link writeHostGroup} would refuse, so it gives the group no new object:
 *
 * - The AppRole does not depend on the services, and stays as it is.
 * - The policy and the SPIFFE role are rewritten only if the group's record refers to them.
 * - Any other object of the record is deleted. That is the SPIFFE role after the last service, or without its mount.
 */
async function narrowObjects(
  requests: NestedRequests,
  group: HostGroup,
  services: readonly HostedService[],
): Promise<readonly DerivedReference[]> {
  const { name, derived } = group;
  const { byId } = readMountTable(requests.runtime.state(requests.scope.mounts.system));
  const isAppRole = ({ mount }: DerivedReference): boolean => byId.get(mount)?.kind === 'approle';

  const policy = deriveHostGroupPolicy(name, services);
  const spiffeRoles = await deriveMovableSpiffeRole(requests, group, services);
  const rewritten = await reconcileObjects(
    requests,
    [policy, ...spiffeRoles].filter((object) => findOwned(requests, object, derived) !== undefined),
    derived.filter((reference) => !isAppRole(reference)),
    (_, rule) => createGroupError(name, rule),
  );

  // A group has at most one object in each mount.
  return derived.filter(
    (reference) => isAppRole(reference) || rewritten.some(({ mount }) => mount === reference.mount),
  );
}

/** Derives a group's SPIFFE role in the mount that has it, so that the role still works if a moved mount returns. */
async function deriveMovableSpiffeRole(
  requests: NestedRequests,
  group: HostGroup,
  services: readonly HostedService[],
): Promise<readonly DerivedObject[]> {
  const mount = findRoleMount(requests, group, 'spiffe');
  if (mount === undefined) return [];
  const config = await requests.read(`${mount}config`);
  const environment = { findMount: () => ({ path: spiffeMount, type: 'spiffe' }), readObject: () => config };
  return deriveHostGroupSpiffeRole(group.name, services, environment).map((role) => ({
    ...role,
    path: mount + role.path.slice(spiffeMount.length),
  }));
}

/** Returns the current path of the mount that has a group's role. */
function findRoleMount(
  { runtime, scope }: NestedRequests,
  group: HostGroup,
  kind: 'approle' | 'spiffe',
): string | undefined {
  const { byId } = readMountTable(runtime.state(scope.mounts.system));
  return group.derived.map(({ mount }) => byId.get(mount)).find((one) => one?.kind === kind && !one.isClosing)?.path;
}

/** Like `expandHostGroup`, but returns its error. */
export function tryExpandHostGroup(
  name: string,
  services: readonly HostedService[],
  environment: ServiceEnvironment,
): readonly DerivedObject[] | LockstepError {
  try {
    return expandHostGroup(name, services, environment);
  } catch (error) {
    if (error instanceof LockstepError) return error;
    throw error;
  }
}

/** Returns how the hosts of a group obtain the tokens of their services. */
export function getHostLoginSettings(group: string): Omit<HostIdentity, 'name' | 'group' | 'services'> {
  return {
    spiffe_role: `${spiffeMount}role/${getHostGroupRoleName(group)}`,
    login_mount: spiffeAuthMount.slice('auth/'.length, -1),
    login_audience: loginAudience,
  };
}

/** Returns a group's record, which is empty if the group does not exist. */
export function findHostGroup({ runtime, scope }: NestedRequests, name: string): HostGroup {
  return (
    readHostGroup(runtime.state(scope.mounts.service), name) ?? { name, services: [], derived: [], hasHosts: false }
  );
}

export function listHostedServices({ runtime, scope }: NestedRequests, group: HostGroup): readonly HostedService[] {
  const state = runtime.state(scope.mounts.service);
  return group.services.flatMap((name) => readServiceRecord(state, name) ?? []);
}

async function writeHostGroup(
  requests: NestedRequests,
  group: HostGroup,
  services: readonly HostedService[],
): Promise<void> {
  const { name } = group;
  if (group.derived.length === 0) await requireRoomInEnvironment(requests, 'host groups', name);
  const mount = findRoleMount(requests, group, 'approle') ?? appRoleMount;
  const role = `${mount}role/${getHostGroupRoleName(name)}`;
  // Replacing the role would delete the secret IDs of all hosts.
  if (mount !== appRoleMount && (await requests.read(role)) !== undefined)
    throw createGroupError(
      name,
      `has its login role at ${role}; move the mount back to ${appRoleMount}, or disable it and enroll the hosts again`,
    );
  const objects = expandHostGroup(name, services, await loadEnvironment(requests, []));
  const derived = await reconcileObjects(requests, objects, group.derived, (_, rule) => createGroupError(name, rule));
  const written = { ...group, services: services.map((service) => service.name).sort(), derived };
  if (!isDeepStrictEqual(written, findHostGroup(requests, name)))
    record(requests, { type: 'hostGroupWritten', ...written });
}

async function deleteHostGroup(requests: NestedRequests, { name, derived }: HostGroup): Promise<void> {
  await deleteObjects(requests, derived);
  record(requests, { type: 'hostGroupDeleted', name });
}

function record(requests: NestedRequests, fact: ServiceFact): void {
  requests.record(requests.scope.mounts.service, serviceFacts.encode(fact));
}

const createGroupError = (name: string, rule: string): LockstepError =>
  new LockstepError('failed-precondition', `host group "${name}" ${rule}`);
