// The access that an owner can pass on to its services. `features/workloads/services/ownership.ts` lists the rules.
import {
  findGroupByName,
  resolveDescendantGroups,
  tooManyGroups,
  toMetadataMap,
} from '@lockstep/auth/identity/read-identity';
import type { Acl } from '@lockstep/policy/acl';
import { rootPolicyName } from '@lockstep/policy/built-in';
import type { AclRequestPath } from '@lockstep/policy/policy-path';
import { findNeedObstacle } from '@lockstep/service/allows-need';
import { getOwnerRecordPath, servicePolicyPrefix } from '@lockstep/service/names';
import type { DelegatedAccess } from '@lockstep/service/needs';
import type { OwnerRecord } from '../../apply/services/facts.generated.ts';
import { readServiceRecord } from '../../apply/services/records.ts';
import type { PermissionSource } from '../authorize/authenticate.ts';
import { listDelegatingRecords } from './owner-records.ts';
import { canonicalizeRequestTarget } from '../routing/canonicalize.ts';
import { resolveEnabledMount } from '../routing/resolve-mount.ts';
import type { Scope } from '../scope.ts';
import { findEnvironmentOfName } from '../teams/find-team.ts';

/** Returns a function that reports whether the group `owner` may pass some access on to its services. */
export function createOwnerCheck(
  runtime: PermissionSource,
  scope: Scope,
  owner: string,
): (access: DelegatedAccess) => boolean {
  const acl = findGroupAcl(runtime, scope, owner, listDelegatingRecords(runtime, scope, owner));
  return (access) =>
    typeof acl !== 'string' &&
    findNeedObstacle(acl, resolveTarget(runtime, scope, access), access.capability) === undefined;
}

/**
 * Returns what every member has through a group and its parents, or a clause that says why that is unknown.
 * A template that depends on the member grants nothing, and its restrictions apply to every path that it could match.
 *
 * @param records - If there are any, their policies replace those of the groups.
 */
export function findGroupAcl(
  runtime: PermissionSource,
  scope: Scope,
  name: string,
  records: readonly OwnerRecord[] = [],
): Acl | string {
  const state = runtime.state(scope.mounts.identity);
  const group = findGroupByName(state, name);
  if (group === undefined) return 'which does not exist';
  const parents = resolveDescendantGroups(state, [group.id]);
  if (parents.isTruncated) return `which is in ${tooManyGroups}`;
  const groups = [group, ...parents.groups];
  // Whoever may name a group must not obtain the policies of a record that was written for another.
  const stale = records.find(({ groupId }) => !groups.some(({ id }) => id === groupId));
  if (stale !== undefined)
    return `but ${getOwnerRecordPath(stale.name)} belongs to an earlier group of that name; an administrator must delete it and write it again`;
  const policies = [...new Set((records.length > 0 ? records : groups).flatMap((one) => one.policies))]
    .filter((one) => one !== rootPolicyName && !isDerivedPolicy(runtime, scope, one))
    .sort();
  return runtime.acls.compile(scope.id, runtime.state(scope.mounts.policy), policies).forIdentity({
    entity: undefined,
    groups: groups.map((one) => ({ id: one.id, name: one.name, metadata: toMetadataMap(one.metadata) })),
    isPartial: true,
  });
}

/** A service's policy depends on an owner, so it would let a service keep its own access. */
function isDerivedPolicy(runtime: PermissionSource, scope: Scope, name: string): boolean {
  if (!name.startsWith(servicePolicyPrefix)) return false;
  return readServiceRecord(runtime.state(scope.mounts.service), name.slice(servicePolicyPrefix.length)) !== undefined;
}

/** Returns a need's path as the ACL sees it in a real request. */
export function resolveTarget(
  runtime: Pick<PermissionSource, 'state'>,
  scope: Scope,
  { apiPath: path, capability }: DelegatedAccess,
): AclRequestPath {
  const operation = capability === 'update' ? 'write' : capability;
  const mount = resolveEnabledMount(runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (mount === undefined || found?.kind !== 'found') return { path };
  return canonicalizeRequestTarget({ operation, path, data: {} }, mount.view.path, found.match);
}

/** Names what limits the needs of a group's services. `records` are those that have policies. */
export function describeGrantor(
  runtime: Pick<PermissionSource, 'state'>,
  scope: Scope,
  owner: string,
  [record]: readonly OwnerRecord[],
): string {
  if (findEnvironmentOfName(runtime, scope, owner) !== undefined && owner.split('-').length === 2)
    return `the environment "${owner}"`;
  return record === undefined ? `the owner "${owner}"` : `the owner record ${getOwnerRecordPath(record.name)}`;
}

/** Returns a clause that follows the name of a service, or the key of its need. */
export function describeObstacle(
  { capability, apiPath }: DelegatedAccess,
  obstacle: 'not-allowed' | 'constrained',
  holder: string,
): string {
  const needed = `needs "${capability}" on "${apiPath}"`;
  return obstacle === 'not-allowed'
    ? `${needed}, which ${holder} does not have; ask an administrator to grant it`
    : `${needed}, which ${holder} has only with constraints that a service cannot keep; ask an administrator for a rule without them`;
}
