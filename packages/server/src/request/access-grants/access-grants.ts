// Decides whether an access grant still applies. Nothing waits for the leader to record its end.
// features/access/access-grants/feature.ts defines the terms.
//
// `findEndReason` checks these conditions. One that has failed can never hold again:
// - The access grant has not expired. The expiry is a log time, which nothing sets back.
// - It is newer than the last rollback. A marker that is written once dates it.
// - Neither party is contained. A release allows only newer links.
// - The requester is not merged or disabled. Merges are counted, and disabling deletes the marker.
// - The rule still has her entry. A new entry has another ID.
// - She is in that entry's group. Only memberships older than the marker count.
//
// The reads and the expiry become expectations, so no write commits after the end. An access grant that expires within
// a delayed clock step does not apply. `resolvePermissions` ignores access grants unless its caller supplies them.
import {
  anyLoginMount,
  openAccessRequestPrefix,
  readAccessRequest,
  readAccessRule,
} from '@lockstep/auth/identity/access-grants/records';
import type { AccessRequest, Entity } from '@lockstep/auth/identity/facts.generated';
import { groupMembersPrefix, groupStorageKey } from '@lockstep/auth/identity/keys';
import { effectiveGroupsPerEntityMax } from '@lockstep/auth/identity/limits';
import { isMfaSatisfied } from '@lockstep/auth/identity/mfa/constraints';
import { readMfaConfig } from '@lockstep/auth/identity/mfa/records';
import {
  type Identity,
  listDirectGroups,
  readAlias,
  readEntity,
  readGroup,
  resolveDescendantGroups,
} from '@lockstep/auth/identity/read-identity';
import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import {
  isAccessGrantLink,
  type LinkedAccessGrant,
  listLinkedAccessGrants,
} from '@lockstep/contract/access-grant-links';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState } from '../scope.ts';

export type AccessGrantReader = Pick<StateReader, 'state' | 'rollback' | 'time'>;

export interface AccessGrant extends LinkedAccessGrant {
  readonly groupId: string;
}

/**
 * Returns a clause that says why a request or grant has ended by the cluster time `nowMs`, or undefined if it is open.
 */
export function findEndReason(
  runtime: AccessGrantReader,
  namespace: NamespaceId,
  request: AccessRequest,
  nowMs: number,
): string | undefined {
  if (request.endedMs > 0) return request.endReason;
  if (nowMs + runtime.time.offsetMs >= request.expiresMs) return request.startedMs === 0 ? 'it lapsed' : 'it expired';
  const mounts = getNamespaceMounts(namespace);
  const state = runtime.state(mounts.identity);
  const version = state.version(openAccessRequestPrefix + request.id);
  if (version === 0) return 'the requester was disabled';
  if (version <= runtime.rollback.version) return 'the cluster was restored, recovered or promoted';
  if (isBlocked(runtime.state(clusterMounts.token), () => request.links)) return 'a party was contained';
  const entity = readEntity(state, request.entityId);
  if (entity?.mergedIds.length !== request.mergedCount) return 'the requester was merged or deleted';
  const rule = readAccessRule(state, request.groupId);
  const table = readMountTable(getRoutingState(runtime, mounts));
  if (rule === undefined || (rule.loginMount !== anyLoginMount && table.byId.get(rule.loginMount)?.isClosing !== false))
    return 'the rule or its auth mount was deleted';
  const entries = [...rule.requesters, ...rule.emergency].filter(({ id }) => request.entryIds.includes(id));
  const isEnabled = (accessor = ''): boolean => table.mounts.some((one) => one.accessor === accessor && !one.isClosing);
  const keys = findMembershipPath(ignoreConflicts(state, 'the keys of the path are read again'), entity.id, {
    groupIds: entries.map(({ groupId }) => groupId),
    version,
    isEnabled,
  });
  for (const key of keys ?? []) state.version(key);
  return keys === undefined ? 'the rule no longer covers the requester' : undefined;
}

interface MembershipSearch {
  readonly groupIds: readonly string[];
  /** Later memberships do not count, so that a member who leaves and returns does not regain an access grant. */
  readonly version: number;
  readonly isEnabled: (mountAccessor: string | undefined) => boolean;
}

/** Returns the storage keys of the standing memberships and groups that lead from an entity to one of the groups. */
function findMembershipPath(
  state: ReadableState,
  entityId: string,
  { groupIds, version, isEnabled }: MembershipSearch,
): readonly string[] | undefined {
  const reachedFrom = new Map([[entityId, '']]);
  const listKeys = (id = ''): readonly string[] =>
    id === entityId
      ? []
      : [groupStorageKey(id), groupMembersPrefix(id) + reachedFrom.get(id), ...listKeys(reachedFrom.get(id))];
  // The loop also visits the entries that it adds.
  for (const member of reachedFrom.keys())
    for (const { id, isExternal, aliasId } of listDirectGroups(state, member)) {
      if (reachedFrom.has(id) || state.version(groupMembersPrefix(id) + member) > version) continue;
      if (isExternal && member === entityId && !isEnabled(readAlias(state, aliasId)?.mountAccessor)) continue;
      if (reachedFrom.size > effectiveGroupsPerEntityMax) return undefined;
      reachedFrom.set(id, member);
      if (groupIds.includes(id)) return listKeys(id);
    }
  return undefined;
}

function findAccessGrant(
  runtime: AccessGrantReader,
  namespace: NamespaceId,
  id: string,
  nowMs: number,
): AccessGrant | undefined {
  const request = readAccessRequest(runtime.state(getNamespaceMounts(namespace).identity), id);
  if (request === undefined || findEndReason(runtime, namespace, request, nowMs) !== undefined) return undefined;
  return { namespace, id, expiresMs: request.expiresMs, groupId: request.groupId };
}

/** Returns the access grants that an entity has at the cluster time `nowMs`. */
export function listAccessGrants(
  runtime: AccessGrantReader,
  namespace: NamespaceId,
  entity: Entity,
  nowMs: number,
): readonly AccessGrant[] {
  return entity.accessGrantIds.flatMap((id) => findAccessGrant(runtime, namespace, id, nowMs) ?? []);
}

/**
 * Reports whether a token's login has passed the MFA that is enforced on a group and its parents.
 * No login sees a temporary membership, so those enforcements would otherwise never apply.
 */
export function satisfiesGroupMfa(state: ReadableState, groupId: string, satisfiedMfa: readonly string[]): boolean {
  const unsatisfied = readMfaConfig(state).enforcements.filter(
    ({ methodIds }) => !isMfaSatisfied({ methods: methodIds.map((id) => ({ id })) }, satisfiedMfa),
  );
  if (unsatisfied.length === 0) return true;
  const ids = new Set([groupId, ...resolveDescendantGroups(state, [groupId]).groups.map(({ id }) => id)]);
  return !unsatisfied.some(({ groupIds }) => groupIds.some((id) => ids.has(id)));
}

/** Reports whether a credential derives from an access grant that has ended, or that the state does not have. */
export function hasEndedAccessGrant(
  runtime: AccessGrantReader,
  links: readonly Link[] | undefined,
  nowMs: number,
): boolean {
  if (links?.some(isAccessGrantLink) !== true) return false;
  for (const { namespace, id } of listLinkedAccessGrants(links))
    if (findAccessGrant(runtime, namespace, id, nowMs) === undefined) return true;
  return false;
}

/** Adds the groups of access grants, and their parents, to an identity. */
export function addGrantedGroups(
  state: ReadableState,
  identity: Identity,
  accessGrants: readonly Pick<AccessGrant, 'groupId'>[],
): Identity {
  const ids = accessGrants.map(({ groupId }) => groupId);
  const parents = resolveDescendantGroups(state, ids);
  const groups = [...identity.groups, ...ids.flatMap((id) => readGroup(state, id) ?? []), ...parents.groups];
  return {
    ...identity,
    groups: [...new Map(groups.map((group) => [group.id, group])).values()],
    isTruncated: identity.isTruncated || parents.isTruncated,
    keys: [...identity.keys, ...ids.map(groupStorageKey), ...parents.keys],
  };
}
