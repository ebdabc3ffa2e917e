// The access that an owner can pass on to its services. See "No escalation" in docs/design/services.md.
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
import type { DelegatedAccess } from '@lockstep/service/needs';
import type { PermissionSource } from './authenticate.ts';
import type { MountRouter } from './runtime-interfaces.ts';
import { canonicalizeRequestTarget } from './pipeline/1-resolve/canonicalize.ts';
import { resolveMount } from './resolve-mount.ts';
import type { Scope } from './scope.ts';

/** Returns a function that reports whether the group `owner` has some access without constraints. */
export function createOwnerCheck(
  runtime: MountRouter & PermissionSource,
  scope: Scope,
  owner: string,
): (access: DelegatedAccess) => boolean {
  const acl = findGroupAcl(runtime, scope, owner);
  return (access) =>
    typeof acl !== 'string' &&
    findNeedObstacle(acl, resolveTarget(runtime, scope, access), access.capability) === undefined;
}

/**
 * Returns what every member has through a group and its parents, or a clause that says why that is unknown. A template that
 * depends on the member grants nothing, and its restrictions apply to every path that it could match.
 */
export function findGroupAcl(runtime: PermissionSource, scope: Scope, name: string): Acl | string {
  const state = runtime.state(scope.mounts.identity);
  const group = findGroupByName(state, name);
  if (group === undefined) return 'which does not exist';
  const parents = resolveDescendantGroups(state, [group.id]);
  if (parents.isTruncated) return `which is in ${tooManyGroups}`;
  const groups = [group, ...parents.groups];
  const policies = [...new Set(groups.flatMap((one) => one.policies))].filter((one) => one !== rootPolicyName).sort();
  return runtime.acls.compile(scope.id, runtime.state(scope.mounts.policy), policies).forIdentity({
    entity: undefined,
    groups: groups.map((one) => ({ id: one.id, name: one.name, metadata: toMetadataMap(one.metadata) })),
    isPartial: true,
  });
}

/** Returns a need's path as the ACL sees it in a real request. */
export function resolveTarget(
  runtime: MountRouter,
  scope: Scope,
  { apiPath: path, capability }: DelegatedAccess,
): AclRequestPath {
  const operation = capability === 'update' ? 'write' : capability;
  const mount = resolveMount(runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (mount === undefined || found?.kind !== 'found') return { path };
  return canonicalizeRequestTarget({ operation, path, data: {} }, mount.view.path, found.match);
}
