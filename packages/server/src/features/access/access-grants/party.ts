// Who may request, approve and end. The rule authorizes a party, so it needs no policy.
import { anyLoginMount, readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import type { AccessRequest, AccessRule, AccessRuleEntry } from '@lockstep/auth/identity/facts.generated';
import { type Identity, readEntity } from '@lockstep/auth/identity/read-identity';
import { getTokenLinks, toLinkedEntities } from '@lockstep/auth/token/links';
import { getTokenLineage, type Token } from '@lockstep/auth/token/lookup';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { Acl } from '@lockstep/policy/acl';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findValidToken, resolvePermissions } from '../../../request/authorize/authenticate.ts';
import type { TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { isGeneratedEntityName } from '../../../request/authorize/holder-names.ts';
import { findAuthMountName } from '../../../request/access-grants/access-rules.ts';

/** The caller of a route under `sys/access-requests`, without its access grants. */
export interface Party {
  readonly runtime: TokenVerifier;
  readonly call: Call;
  readonly token: Token;
  readonly acl: Acl;
  readonly identity: Identity | undefined;
  readonly groupIds: ReadonlySet<string>;
  /** Never empty. */
  readonly name: string;
  /** The auth mount at which the token's entity logged in to obtain the token or its ancestor, or empty. */
  readonly loginMount: string;
}

const requestsPath = 'sys/access-requests';

/** @throws {LockstepError} `denied` if the token is a source Vault's, or derives from temporary access. */
export function requireParty(runtime: TokenVerifier, call: Call): Party {
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  const permissions = token && resolvePermissions(runtime, token, getCallScope(call));
  if (token === undefined || permissions === undefined) throw new LockstepError('denied', 'permission denied');
  const { acl, identity } = permissions;
  if (token.links.some(isAccessGrantLink))
    throw createDenial('the token derives from temporary access; use the token of your own login');
  if (token.hasOnlyNamedPolicies)
    throw createDenial('the token was created with a list of policies; use the token of your own login');
  const login = getTokenLineage(runtime.state(clusterMounts.token), token).at(-1) ?? token;
  const entityName = identity?.entity.name;
  return {
    runtime,
    call,
    token,
    acl,
    identity,
    groupIds: new Set(identity?.groups.map(({ id }) => id)),
    name: (entityName === undefined || isGeneratedEntityName(entityName) ? login.displayName : entityName) || 'token',
    loginMount: login.entityId === token.entityId ? login.loginMount : '',
  };
}

export const createDenial = (reason: string): LockstepError =>
  new LockstepError('denied', `permission denied: ${reason}`);

/** Returns the IDs of the entries that a party's standing memberships satisfy. */
export function listSatisfiedEntries({ groupIds }: Party, entries: readonly AccessRuleEntry[] = []): readonly string[] {
  return entries.filter(({ groupId }) => groupIds.has(groupId)).map(({ id }) => id);
}

/** Returns why a party's login does not satisfy a rule, if it does not. */
export function findLoginObstacle({ runtime, call, loginMount }: Party, rule: AccessRule): string | undefined {
  if (rule.loginMount === loginMount || rule.loginMount === anyLoginMount) return undefined;
  const name = findAuthMountName(runtime, getCallScope(call), rule);
  return name === undefined
    ? "the rule's auth mount is disabled; ask an administrator to write the rule again"
    : `the rule requires a login at auth/${name}; log in there`;
}

const isApprover = (party: Party, { groupId }: AccessRequest): boolean =>
  listSatisfiedEntries(party, readAccessRule(party.call.state, groupId)?.approvers).length > 0;

const isAdministrator = ({ acl }: Party, { id }: AccessRequest, action: string): boolean =>
  acl.allowsSudo(`${requestsPath}/${id}/${action}`);

export function mayEnd(party: Party, request: AccessRequest): boolean {
  const { entityId } = party.token;
  const isParty = entityId !== '' && [request.entityId, request.reviewerId].includes(entityId);
  return isParty || isApprover(party, request) || isAdministrator(party, request, 'end');
}

export function maySee(party: Party, request: AccessRequest): boolean {
  return mayEnd(party, request) || party.acl.capabilities(`${requestsPath}/${request.id}`).includes('read');
}

/** No request has the ID `*`, so only a rule for all requests matches it. */
export function maySeeAll({ acl }: Party): boolean {
  return acl.allowsSudo(`${requestsPath}/*/end`) || acl.capabilities(`${requestsPath}/*`).includes('read');
}

/** Returns why a party may not approve or deny a request, whatever the request's state is. */
export function findReviewObstacle(party: Party, request: AccessRequest): string | undefined {
  const { call, token, identity } = party;
  const own = [token.entityId, ...(identity?.entity.mergedIds ?? [])];
  const theirs = [request.entityId, ...(readEntity(call.state, request.entityId)?.mergedIds ?? [])];
  const isLinked = (links: AccessRequest['links'], ids: readonly string[]): boolean =>
    toLinkedEntities(links).some(({ entityId }) => ids.includes(entityId));
  if (own.includes(request.entityId) || isLinked(request.links, own) || isLinked(getTokenLinks(token), theirs))
    return "the request is your own, or one party's token derives from the other; ask another approver";
  // A review gives no access, and must stay possible after the rule's deletion.
  if (request.isEmergency && isAdministrator(party, request, 'approve')) return undefined;
  const rule = readAccessRule(call.state, request.groupId);
  if (rule === undefined || !isApprover(party, request)) return `you are not an approver of "${request.groupName}"`;
  return findLoginObstacle(party, rule);
}
