// A login that awaits MFA changes nothing but its bookkeeping. Its other changes are stored in the pending login, and
// `sys/mfa/validate` commits them with the token.
import type { DeferredChanges, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { groupMembershipsStorageKey } from '@lockstep/auth/identity/keys';
import { type ResolvedLoginEntity, toMetadataPairs } from '@lockstep/auth/identity/log-in-entity';
import { derivePlaceholderEntityId } from '@lockstep/auth/identity/mfa/pending-login';
import { readPendingLogin, readPendingLoginIds } from '@lockstep/auth/identity/mfa/records';
import { roleStorageKey } from '@lockstep/auth/roles/role-name';
import type { LoginGrant, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';

/** An auth method's `completionFacts`, and the keys of its mount that they or the login's role depend on. */
export type MethodCompletion = Pick<DeferredChanges, 'methodFacts' | 'methodReads' | 'needsMethodFacts'>;

/**
 * Returns the changes to store in a pending login.
 *
 * @param identities - The state of the identity mount.
 */
export function deferLoginChanges(
  identities: ReadableState,
  login: { readonly grant: LoginGrant; readonly entity: ResolvedLoginEntity; readonly completion: MethodCompletion },
): DeferredChanges {
  const { grant, entity, completion } = login;
  return {
    aliasName: grant.alias?.name ?? '',
    aliasMetadata: toMetadataPairs(grant.alias?.metadata ?? {}),
    groups: grant.groups,
    membershipsVersion: identities.version(groupMembershipsStorageKey(entity.entityId)),
    ...completion,
  };
}

/**
 * Returns the facts that remove the user's pending logins which report a group that `grant` does not. Their validation
 * would otherwise add the user to a group that the provider has since withdrawn.
 */
export function removeOutdatedPendingLogins(
  identities: ReadableState,
  mount: MountView,
  { grant, entity }: { readonly grant: LoginGrant; readonly entity: ResolvedLoginEntity },
): readonly IdentityFact[] {
  const state = ignoreConflicts(identities, 'neither of two concurrent logins is the later one');
  const reported = new Set(grant.groups);
  return [entity.entityId, derivePlaceholderEntityId(mount.accessor, grant.alias?.name ?? '')]
    .flatMap((ownerId) => readPendingLoginIds(state, ownerId))
    .filter((id) => {
      const pending = readPendingLogin(state, id);
      return pending?.mountId === mount.id && pending.deferred?.groups.some((name) => !reported.has(name)) === true;
    })
    .map((id) => ({ type: 'pendingLoginRemoved', id }));
}

/** Throws `failed-precondition` if a pending login would undo a change of groups that was made after it started. */
export function requireCurrentGroups(
  identities: ReadableState,
  entity: ResolvedLoginEntity,
  { membershipsVersion }: DeferredChanges,
): void {
  if (changesGroups(entity) && identities.version(groupMembershipsStorageKey(entity.entityId)) !== membershipsVersion)
    throw new LockstepError('failed-precondition', "the user's groups have changed; log in again");
}

/** Returns the key of a login's role, or of its user in `userpass`. Methods such as LDAP have no such record. */
export function getRoleKey({ role = '' }: LoginGrant): string {
  return roleStorageKey(role);
}

/** Throws `failed-precondition` if the user or role of a pending login was written or deleted after it started. */
export function requireCurrentRole(
  methodState: ReadableState,
  grant: LoginGrant,
  { methodReads }: MethodCompletion,
): void {
  const read = methodReads.find(({ key }) => key === getRoleKey(grant));
  if (read !== undefined && methodState.version(read.key) !== read.version)
    throw new LockstepError('failed-precondition', 'the user or role has changed; log in again');
}

/** Returns the auth method's deferred facts, or none if they are out of date, as after another failed login. */
export function listCurrentMethodFacts(
  methodState: ReadableState,
  { methodFacts, methodReads, needsMethodFacts }: MethodCompletion,
): readonly Uint8Array[] {
  if (methodReads.every(({ key, version }) => methodState.version(key) === version)) return methodFacts;
  if (!needsMethodFacts) return [];
  throw new LockstepError(
    'failed-precondition',
    'the user changed during this request, which had no effect; repeat it',
  );
}

function changesGroups({ facts, isNew }: ResolvedLoginEntity): boolean {
  return !isNew && facts.some(({ type }) => type === 'groupsChanged');
}
