// The rules that keep a team from gaining access through a service. This file checks the caller and the owner.
// `request/services` and `packages/service` check the needs.
//
// - The caller must belong to the owner, or have `sudo`. Changing the owner needs `sudo`. A token with an access grant
//   cannot change a service.
// - Both the caller and the owner must have each need, by a rule without constraints, unless an owner record has
//   policies. The check uses the path's canonical form and its aliases, as a request does.
// - The owner has the policies of the group and its parents. A template that depends on the member grants nothing, and
//   a templated `deny` matches any value.
// - A path has only characters without a meaning in a policy, and lies in a secrets engine of the same namespace.
// - The named PKI role must allow each name without its identity templates. A role that allows a domain also allows
//   that domain's email addresses, so the copy ignores the names in a CSR, and the policy refuses `@`.
// - An entry of `allow` is the path of a route without `sudo`. It is refused if the request's body would select an
//   alias, because the owner's rules for that alias would not bind the service.
// - A definition names no policy, token setting or user claim.
// - Only a token with the derived policy, or with `sudo`, can issue from a derived PKI or SPIFFE role. A rule such as
//   `pki/issue/*` is not enough.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { deniesNeed, findNeedObstacle } from '@lockstep/service/allows-need';
import { getOwnerRecordPath, getServicePath } from '@lockstep/service/names';
import type { DelegatedAccess, Need } from '@lockstep/service/needs';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import {
  findValidToken,
  type Permissions,
  type PermissionSource,
  resolvePermissions,
} from '../../../request/authorize/authenticate.ts';
import type { Authorizer, MountRouter, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import {
  describeGrantor,
  describeObstacle,
  findGroupAcl,
  resolveTarget,
} from '../../../request/services/owner-access.ts';
import { getCallScope, type Scope } from '../../../request/scope.ts';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { allowsPlace, listDelegatingRecords, listOwnerRecords } from '../../../request/services/owner-records.ts';
import { isMemberOf } from '../../../request/authorize/group-membership.ts';
import { findTeamOfGroup } from '../../../request/teams/find-team.ts';

/** @throws {ServiceError} `denied` unless the caller is a member of `owner`, or has `sudo`. */
export function requireMembership(runtime: TokenVerifier, call: Call, service: string, owner: string): void {
  if (
    isMemberOf(runtime, getCallScope(call), requirePermissions(runtime, call), owner) ||
    call.caller?.hasSudo === true
  )
    return;
  const rule = `is the group "${owner}", and you are not a member, or it does not exist; ask a member, or use a token with sudo on ${getServicePath(service)}`;
  throw new ServiceError(service, ['owner'], rule, 'denied');
}

/**
 * Checks the owner that a caller without `sudo` names.
 *
 * @param currentOwner - Undefined if the service does not exist.
 * @throws {ServiceError} `denied` if the owner changes, has no record, or may not create a new service of this name.
 */
export function requireAllowedOwner(
  runtime: Authorizer,
  call: Call,
  { name, definition: { owner } }: ParsedService,
  currentOwner: string | undefined,
): void {
  if (call.caller?.hasSudo === true) return;
  const scope = getCallScope(call);
  const path = getServicePath(name);
  const refuse = (rule: string): never => {
    throw new ServiceError(name, ['owner'], rule, 'denied');
  };
  if (currentOwner !== undefined && currentOwner.toLowerCase() !== owner.toLowerCase())
    refuse(`is the group "${currentOwner}", and changing it needs sudo on ${path}; ask an administrator`);
  if (listOwnerRecords(runtime, scope, owner).length === 0)
    refuse(
      `is the group "${owner}", which has no owner record; ask an administrator to write ${getOwnerRecordPath(owner)}`,
    );
  if (currentOwner !== undefined) return;
  // A member of two teams could otherwise delete one team's service, and create it again under the other's record.
  const acl = findGroupAcl(runtime, scope, owner);
  if (typeof acl === 'string') refuse(`is the group "${owner}", ${acl}`);
  else if (!acl.capabilities(path).includes('create'))
    refuse(
      `is the group "${owner}", whose policies do not allow "create" on ${path}; name the group that has this access`,
    );
}

/** @throws {ServiceError} `denied` unless the place lies within each of the owner's records, even with `sudo`. */
export function requireAllowedPlace(runtime: Authorizer, call: Call, { name, definition }: ParsedService): void {
  const records = listOwnerRecords(runtime, getCallScope(call), definition.owner);
  const refusing = records.find((record) => !allowsPlace(record, definition.runs_on));
  if (refusing === undefined) return;
  const rule =
    findTeamOfGroup(runtime, getCallScope(call), refusing.name) === undefined
      ? `is not among the places of ${getOwnerRecordPath(refusing.name)}; ask an administrator to add it`
      : `is not among the places of the environment "${refusing.name}"; a lead can add it with lockstep team set`;
  throw new ServiceError(name, ['runs_on'], rule, 'denied');
}

/**
 * @throws {ServiceError} `denied` unless the caller has each need.
 *   Under a record with policies, a member must only have no `deny` for it.
 */
export function requireCallerHasNeeds(
  runtime: Authorizer,
  call: Call,
  { name: service, definition: { owner } }: ParsedService,
  needs: readonly DelegatedAccess[],
): void {
  const scope = getCallScope(call);
  const permissions = requirePermissions(runtime, call);
  const { acl } = permissions;
  if (listDelegatingRecords(runtime, scope, owner).length > 0 && isMemberOf(runtime, scope, permissions, owner)) {
    const denied = needs.find((need) => deniesNeed(acl, resolveTarget(runtime, scope, need)));
    if (denied === undefined) return;
    const rule = `needs "${denied.apiPath}", which a policy of your token denies; ask another member to write the service`;
    throw new ServiceError(service, denied.keyPath, rule, 'denied');
  }
  for (const need of needs) {
    const obstacle = findCallerObstacle(runtime, scope, permissions, need);
    if (obstacle !== undefined)
      throw new ServiceError(service, need.keyPath, describeObstacle(need, obstacle, 'your token'), 'denied');
  }
}

/** Returns why a caller's own policies do not give it a need, or undefined if they do. */
function findCallerObstacle(
  runtime: MountRouter,
  scope: Scope,
  { acl, grants }: Permissions,
  need: DelegatedAccess,
): ReturnType<typeof findNeedObstacle> {
  const target = resolveTarget(runtime, scope, need);
  // Each namespace has its own rule for a path. One of them must be without constraints, and none may deny the path.
  const isUnconstrained = grants
    .map((grant) => combineNamespaceAcls([{ acl: grant.acl, namespacePath: grant.scope.path }], scope.path))
    .some((layer) => findNeedObstacle(layer, target, need.capability) === undefined);
  return findNeedObstacle(acl, target, need.capability) ?? (isUnconstrained ? undefined : 'constrained');
}

/** Returns an error for each need that the group `owner` may not pass on, or one error if there is no such group. */
export function listOwnerViolations(
  runtime: MountRouter & PermissionSource,
  scope: Scope,
  { name, owner, needs }: { readonly name: string; readonly owner: string; readonly needs: readonly Need[] },
): readonly ServiceError[] {
  const records = listDelegatingRecords(runtime, scope, owner);
  const acl = findGroupAcl(runtime, scope, owner, records);
  const holder = describeGrantor(runtime, scope, owner, records);
  if (typeof acl === 'string') return [new ServiceError(name, ['owner'], `is the group "${owner}", ${acl}`)];
  return needs.flatMap((need) => {
    const obstacle = findNeedObstacle(acl, resolveTarget(runtime, scope, need), need.capability);
    if (obstacle === undefined) return [];
    return new ServiceError(name, need.keyPath, describeObstacle(need, obstacle, holder), 'denied');
  });
}

/** Returns the caller's permissions without its access grants. */
export function requirePermissions(runtime: TokenVerifier, call: Call): Permissions {
  if (call.caller?.provenance.some(isAccessGrantLink) === true)
    throw new LockstepError('denied', 'temporary access cannot change a service; use the token of your own login');
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  const permissions = token && resolvePermissions(runtime, token, getCallScope(call));
  if (permissions === undefined) throw new LockstepError('denied', 'only a token of this cluster can change a service');
  return permissions;
}
