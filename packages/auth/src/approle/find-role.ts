import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { type RoleReader, createRoleReader } from '../roles/find-role.ts';
import { type AppRole, appRoleCodec } from './facts.generated.ts';
import { hashAppRoleCredential } from './id-hash.ts';
import { roleIdIndexKey, saltStorageKey } from './keys.ts';

export const appRoles: RoleReader<AppRole> = createRoleReader(appRoleCodec);

export function findRoleByRoleId(
  state: ReadableState,
  { salt, roleId }: { readonly salt: Uint8Array; readonly roleId: string },
): AppRole | undefined {
  const index = ignoreConflicts(state, 'a new role ID also changes the role');
  const key = index.get(roleIdIndexKey(hashAppRoleCredential(salt, { scope: 'role', id: roleId })));
  return key === undefined ? undefined : appRoles.findByKey(state, Buffer.from(key).toString('utf8'));
}

/**
 * Returns the role with exactly this name, or throws `not-found`. The error text matches Vault's, because clients
 * depend on it.
 */
export function requireRole(state: ReadableState, name: string): AppRole {
  const role = appRoles.find(state, name);
  if (role === undefined) throw new LockstepError('not-found', `role "${name}" does not exist`);
  return role;
}

/** Returns the salt for looking up an existing role ID or secret ID, or undefined if the mount never had a role. */
export function readSalt(state: ReadableState): Uint8Array | undefined {
  return ignoreConflicts(state, 'the salt never changes').get(saltStorageKey);
}
