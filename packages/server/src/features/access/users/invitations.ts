// An invitation changes nothing until it is accepted. Its author must be allowed all of its writes at both times.
import { hash, timingSafeEqual } from 'node:crypto';
import {
  type Group,
  type IdentityFact,
  identityFacts,
  type UserInvitation,
} from '@lockstep/auth/identity/facts.generated';
import { findEntityByName, findGroupByName, listDirectGroups } from '@lockstep/auth/identity/read-identity';
import { invitedFactVersion, readUserInvitation, userInvitationPrefix } from '@lockstep/auth/identity/user-invitations';
import { validateChosenPassword } from '@lockstep/auth/roles/chosen-password';
import { deriveLoginPathPrincipal, deriveLoginPrincipal } from '@lockstep/auth/token/links';
import { getTokenLineage, type Token } from '@lockstep/auth/token/lookup';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { shell } from '@lockstep/contract/command-line';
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
import { requireUncontained } from '../containment/retire.ts';
import { invitationsPerPageMax } from './limits.ts';
import { isReset, requireResettable, resetPassword } from './reset-password.ts';
import { listIdentityPaths, openUser, requireAuthority, type UserRequests } from './user-requests.ts';

/** Maximum lifetime of an invitation, because copies of it remain in chats and mailboxes. */
const invitationTtlSecondsMax = 604_800;
/** Lifetime of an invited user's tokens, including renewals: one working day. */
const userTokenTtl = '8h';

type Terms = Pick<UserInvitation, 'name' | 'groups' | 'policies'>;

/** Stores an invitation for a new user, which replaces a pending one for that name. `ttl` is in seconds. */
export async function inviteUser(
  runtime: Runtime,
  call: Call,
  { name, ttl, ...given }: Terms & { readonly ttl: number },
  members: HostInvitation['members'],
): Promise<Decision<IdentityFact>> {
  const { author, expiresMs } = requireAuthor(runtime, call, ttl);
  const policies = given.policies.map((policy) => parsePolicyName('policies', policy));
  if (policies.includes('root')) throw fieldError('policies', 'cannot have "root": no login gives a root token');
  const user = openUser(runtime, call, name, author);
  const terms = { name, policies, groups: given.groups };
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
  return storeInvitation(call, invitation, { members });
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
    facts: [{ type: 'userInvitationRemoved', name }],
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
  const entityId = user.entity?.id ?? (await createEntity(user));
  // These fields grant nothing, so the author's policies need not allow them.
  const own = {
    token_max_ttl: userTokenTtl,
    ...(requests.call.factVersion >= invitedFactVersion && { invited: true }),
  };
  await requests.write(user.path, { ...buildUserBody(terms, password), ...own });
  const memberships = joined.flatMap((group): readonly IdentityFact[] => [
    { type: 'groupStored', ...group, revision: group.revision + 1, updatedMs: requests.call.now },
    { type: 'membersChanged', groupId: group.id, added: [entityId], removed: [] },
  ]);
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
function findAuthor(runtime: Runtime, call: Call, invitation: UserInvitation, password?: string): Token | undefined {
  const { name, expiresMs, authorTokenId, userVersion } = invitation;
  if (call.now >= expiresMs || wasWrittenBeforeRollback(call, userInvitationPrefix + name)) return undefined;
  const author = findValidTokenById(runtime, authorTokenId, call.now);
  const acl = author && resolvePermissions(runtime, author, getCallScope(call))?.acl;
  const capabilities = acl?.capabilities(`sys/users/${name}/${isReset(invitation) ? 'reset' : 'invite'}`) ?? [];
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

/**
 * Allows an existing entity only if it was prepared for this login: it has no other alias, and nobody has logged in.
 */
async function requireFreeName({ name, path, mount, alias, entity, requests }: UserRequests): Promise<void> {
  const principals = [deriveLoginPrincipal(mount, name), deriveLoginPathPrincipal(mount, name)];
  requireUncontained(requests.runtime, `user "${name}"`, principals);
  // Each login stores the username in its alias's metadata.
  const isUsed =
    entity !== undefined && (entity.isDisabled || entity.aliasIds.length > 1 || alias?.metadata.length !== 0);
  if (isUsed || (await requests.read(path)) !== undefined)
    throw createConflict(
      `the name "${name}" is in use; choose another, or for a forgotten password, run ${shell`lockstep user reset ${name}`}`,
    );
  if (entity === undefined && findEntityByName(requests.call.state, name) !== undefined)
    throw createConflict(`the entity "${name}" exists without this login; choose another name, or delete the entity`);
}

async function createEntity({ name, mount, requests }: UserRequests): Promise<string> {
  const { id } = await requests.write(`identity/entity/name/${name}`, {});
  assert(typeof id === 'string', 'an entity was created');
  await requests.write('identity/entity-alias', { name, canonical_id: id, mount_accessor: mount.accessor });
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
