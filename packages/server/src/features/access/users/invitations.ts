// An invitation changes nothing until it is accepted. Its author must be allowed all of its writes at both times, or,
// for the invitation of a team, be allowed to add people to that team.
import { hash, timingSafeEqual } from 'node:crypto';
import {
  entityCodec,
  type Group,
  type IdentityFact,
  identityFacts,
  type TeamOrigin,
  type UserInvitation,
} from '@lockstep/auth/identity/facts.generated';
import { buildMembershipChange } from '@lockstep/auth/identity/membership-change';
import { findGroupByName, listDirectGroups } from '@lockstep/auth/identity/read-identity';
import { invitedFactVersion, readUserInvitation, userInvitationPrefix } from '@lockstep/auth/identity/user-invitations';
import { validateChosenPassword } from '@lockstep/auth/roles/chosen-password';
import { getTokenLineage, type Token } from '@lockstep/auth/token/lookup';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { HostInvitation } from '@lockstep/reports/service-reports';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findValidTokenById, resolvePermissions } from '../../../request/authorize/authenticate.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { buildConfirmation } from './confirm-user.ts';
import { requireFreeName } from './free-name.ts';
import { invitationsPerPageMax } from './limits.ts';
import { isReset, requireResettable, resetPassword } from './reset-password.ts';
import { getAddPersonPath, validateTeamInvitation } from './team-invitations.ts';
import { listIdentityPaths, openUser, requireAuthority, type UserRequests } from './user-requests.ts';

/** Maximum lifetime of an invitation, because copies of it remain in chats and mailboxes. */
const invitationTtlSecondsMax = 604_800;
/** Lifetime of an invited user's tokens, including renewals: one working day. */
const userTokenTtl = '8h';

type Terms = Pick<UserInvitation, 'name' | 'groups' | 'policies' | 'teamOrigin'>;

/** Stores an invitation for a new user, which replaces a pending one for that name. `ttl` is in seconds. */
export async function inviteUser(
  runtime: Runtime,
  call: Call,
  { name, ttl, ...given }: Omit<Terms, 'teamOrigin'> & { readonly ttl: number },
  members: HostInvitation['members'],
): Promise<Decision<IdentityFact>> {
  const { author, expiresMs } = requireAuthor(runtime, call, ttl);
  const policies = given.policies.map((policy) => parsePolicyName('policies', policy));
  if (policies.includes('root')) throw fieldError('policies', 'cannot have "root": no login gives a root token');
  const user = openUser(runtime, call, name, author);
  const terms = { name, policies, groups: given.groups, teamOrigin: undefined };
  const { joined, present } = await validateTerms(user, terms);
  const [unknown] = runtime.tokens.unknownPolicies(call.namespace.id, policies);
  if (unknown !== undefined)
    throw fieldError('policies', `has the unknown policy "${unknown}"; see lockstep policy list`);
  const granted = {
    groups: [...present, ...joined].map((group) => group.name),
    policies: [...new Set([...policies, ...(user.entity?.policies ?? [])])],
  };
  const invitation = { ...terms, expiresMs, authorTokenId: author.id, userVersion: 0 };
  return storeInvitation(call, invitation, { ...granted, members });
}

/**
 * Like {@link inviteUser}, on behalf of a team. `groups` are the team's. The author needs no policy for the user, and
 * must not get any from the invitation.
 */
export async function inviteToTeam(
  runtime: Runtime,
  call: Call,
  {
    name,
    groups,
    ttl,
    ...team
  }: Pick<Terms, 'name' | 'groups'> & Pick<TeamOrigin, 'team' | 'leadsGroupId'> & { readonly ttl: number },
  details: JsonObject,
): Promise<Decision<IdentityFact>> {
  const { author, expiresMs } = requireAuthor(runtime, call, ttl);
  const user = openUser(runtime, call, name, author);
  const isConfirmed = user.acl.allowsSudo(`sys/users/${name}/confirm`);
  const terms = { name, groups, policies: [], teamOrigin: { ...team, inviterId: author.entityId, isConfirmed } };
  await validateTerms(user, terms);
  return storeInvitation(call, { ...terms, expiresMs, authorTokenId: author.id, userVersion: 0 }, details);
}

/** Like {@link inviteUser}, for an invitation that resets the password of an existing user. */
export function inviteToReset(
  runtime: Runtime,
  call: Call,
  { name, ttl }: { readonly name: string; readonly ttl: number },
  members: HostInvitation['members'],
): Decision<IdentityFact> {
  const { author, expiresMs } = requireAuthor(runtime, call, ttl);
  const userVersion = requireResettable(openUser(runtime, call, name, author));
  const invitation = { name, groups: [], policies: [], expiresMs, authorTokenId: author.id, userVersion };
  return storeInvitation(call, { ...invitation, teamOrigin: undefined }, { members });
}

/** Returns the caller's token, and the end of an invitation that it issues for `ttlSeconds`. */
function requireAuthor(
  runtime: Runtime,
  call: Call,
  ttlSeconds: number,
): { readonly author: Token; readonly expiresMs: number } {
  if (ttlSeconds <= 0 || ttlSeconds > invitationTtlSecondsMax)
    throw fieldError('ttl', 'must be from one second to one week');
  const author = findValidTokenById(runtime, call.caller?.tokenId ?? '', call.now);
  if (author?.numUses !== 0)
    throw new LockstepError(
      'failed-precondition',
      "an invitation ends with its author's token; use a service token without a use limit",
    );
  const wantedMs = call.now + 1_000 * ttlSeconds;
  const lineage = getTokenLineage(runtime.state(clusterMounts.token), author);
  const expiresMs = Math.min(wantedMs, ...lineage.map((token) => token.expiresMs || wantedMs));
  requireExpiryOutsideStep(call, expiresMs);
  return { author, expiresMs };
}

/** Generates the invitation's secret. `details` are added to the reply. */
function storeInvitation(
  call: Call,
  draft: Omit<UserInvitation, 'secretHash'>,
  details: JsonObject,
): Decision<IdentityFact> {
  const secret = call.random(32).toString('base64url');
  const invitation = { ...draft, secretHash: hash('sha256', secret, 'buffer') };
  return {
    facts: [{ type: 'userInvitationStored', ...invitation }],
    reply: { data: { ...formatInvitation(invitation), ...details, secret } },
    isSecret: true,
  };
}

/** Creates the user, or resets her password. It issues no token, so that her next login passes every check. */
export async function acceptInvitation(
  runtime: Runtime,
  call: Call,
  { name, secret, password }: { readonly name: string; readonly secret: string; readonly password: string },
): Promise<Decision<IdentityFact>> {
  const invitation = readUserInvitation(call.state, name);
  const presented = hash('sha256', secret, 'buffer');
  const isKnown = invitation !== undefined && timingSafeEqual(invitation.secretHash, presented);
  const author = isKnown ? findAuthor(runtime, call, invitation, password) : undefined;
  if (!isKnown || author === undefined) throw createInvalidInvitationError();
  requireExpiryOutsideStep(call, invitation.expiresMs);
  validateChosenPassword('password', password);
  const user = openUser(runtime, call, name, author);
  let joined: readonly Group[] = [];
  if (isReset(invitation)) await resetPassword(user, password);
  else joined = await createUser(user, invitation, password);
  return {
    // Whoever had the password before a reset has lost it.
    facts: [
      { type: 'userInvitationRemoved', name },
      ...(isReset(invitation) ? buildConfirmation(call, user.entity) : []),
    ],
    parentFacts: await user.requests.finish(),
    reply: { data: { name, groups: joined.map((group) => group.name), policies: invitation.policies } },
  };
}

/** Adds the user, its entity and its memberships to the user's requests. Returns the groups that it joins. */
async function createUser(user: UserRequests, terms: Terms, password: string): Promise<readonly Group[]> {
  const { requests } = user;
  const { joined } = await validateTerms(user, terms).catch((cause: unknown) => {
    throw isRefusal(cause) ? createInvalidInvitationError() : cause;
  });
  const entityId = user.entity?.id ?? (await createEntity(user, terms.teamOrigin));
  // These fields grant nothing, so the author's policies need not allow them.
  const own = {
    token_max_ttl: userTokenTtl,
    ...(requests.call.factVersion >= invitedFactVersion && { invited: true }),
  };
  await requests.write(user.path, { ...buildUserBody(terms, password), ...own });
  const memberships = joined.flatMap((group) => buildMembershipChange(group, { added: [entityId] }, requests.call.now));
  for (const fact of memberships) requests.record(requests.call.mount.id, identityFacts.encode(fact));
  return joined;
}

export async function listInvitations(runtime: Runtime, call: Call, page: PageRequest): Promise<Decision<never>> {
  const names = await listPage(call.state, userInvitationPrefix, page, invitationsPerPageMax);
  const found = await mapYielding(names, (name) => {
    const one = readUserInvitation(call.state, name);
    return one === undefined ? [] : [{ ...formatInvitation(one), ended: findAuthor(runtime, call, one) === undefined }];
  });
  return { reply: { data: { invitations: found.flat() } } };
}

/**
 * Returns the author's token, unless the invitation has ended. A rollback may have lost the record of its use.
 * A reset also ends with any change of its user, who may then be another person, or have a password that she knows.
 */
export function findAuthor(
  runtime: Runtime,
  call: Call,
  invitation: UserInvitation,
  password?: string,
): Token | undefined {
  const { name, expiresMs, authorTokenId, userVersion, teamOrigin } = invitation;
  if (call.now >= expiresMs || wasWrittenBeforeRollback(call, userInvitationPrefix + name)) return undefined;
  const author = findValidTokenById(runtime, authorTokenId, call.now);
  const acl = author && resolvePermissions(runtime, author, getCallScope(call))?.acl;
  const userPath = `sys/users/${name}/${isReset(invitation) ? 'reset' : 'invite'}`;
  const capabilities = acl?.capabilities(teamOrigin === undefined ? userPath : getAddPersonPath(teamOrigin.team)) ?? [];
  if (!capabilities.some((one) => ['update', 'root'].includes(one))) return undefined;
  if (!isReset(invitation)) return author;
  try {
    return requireResettable(openUser(runtime, call, name, author), password) === userVersion ? author : undefined;
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof LockstepError && ['denied', 'failed-precondition', 'not-found'].includes(error.code);
}

/**
 * Checks the author's authority, and that the name is free. Returns the groups to join, and those of a prepared entity.
 */
async function validateTerms(
  user: UserRequests,
  terms: Terms,
): Promise<{ readonly joined: readonly Group[]; readonly present: readonly Group[] }> {
  if (terms.teamOrigin !== undefined)
    return { joined: await validateTeamInvitation(user, terms.teamOrigin, terms.groups), present: [] };
  const { name, entity, requests } = user;
  const { state } = requests.call;
  requireAuthority(user, 'create', [user.path], buildUserBody(terms, '*'));
  // Adopting an entity grants all that it has, so no constraint may limit the author there.
  requireAuthority(
    user,
    'update',
    [...listIdentityPaths('entity', entity ?? { name }), 'identity/entity-alias'],
    entity ? undefined : {},
  );
  const present = entity === undefined ? [] : listDirectGroups(state, entity.id);
  await mapYielding(present, (group) => requireAuthority(user, 'update', listIdentityPaths('group', group)));
  const joined = new Map<string, Group>();
  for (const wanted of terms.groups) {
    const group = findGroupByName(state, wanted);
    requireAuthority(user, 'update', listIdentityPaths('group', group ?? { name: wanted }));
    if (group?.isExternal !== false)
      throw createConflict(`there is no internal group "${wanted}"; see lockstep list identity/group/name`);
    if (!present.some(({ id }) => id === group.id)) joined.set(group.id, group);
  }
  await requireFreeName(user);
  return { joined: [...joined.values()], present };
}

async function createEntity(
  { name, mount, requests }: UserRequests,
  teamOrigin: TeamOrigin | undefined,
): Promise<string> {
  const { id } = await requests.write(`identity/entity/name/${name}`, {});
  assert(typeof id === 'string', 'an entity was created');
  const { id: aliasId } = await requests.write('identity/entity-alias', {
    name,
    canonical_id: id,
    mount_accessor: mount.accessor,
  });
  if (teamOrigin === undefined) return id;
  assert(typeof aliasId === 'string', 'an alias was created');
  // No route sets the origin.
  const { now, mount: store } = requests.call;
  const entity = { ...entityCodec.initial, id, name, createdMs: now, updatedMs: now, aliasIds: [aliasId] };
  requests.record(store.id, identityFacts.encode({ type: 'entityStored', ...entity, teamOrigin }));
  return id;
}

function buildUserBody({ policies }: Terms, password: string): JsonObject {
  return { password, token_ttl: userTokenTtl, ...(policies.length === 0 ? {} : { token_policies: policies }) };
}

function formatInvitation(invitation: UserInvitation): JsonObject {
  const { name, groups, policies, expiresMs } = invitation;
  return { name, groups, policies, reset: isReset(invitation), expire_time: new Date(expiresMs).toISOString() };
}

const createConflict = (message: string): LockstepError => new LockstepError('failed-precondition', message);

const createInvalidInvitationError = (): LockstepError =>
  new LockstepError('invalid-input', 'the invitation has expired, or was used or withdrawn; ask for a new one');
