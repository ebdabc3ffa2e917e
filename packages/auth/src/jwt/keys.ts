/**
 * State key of the mount's configuration. A JWT mount also stores confirmed logins and roles (see roles/role-name.ts).
 */
export const configStorageKey = 'config';

/**
 * Returns the storage key of an OIDC login that the user has confirmed. The login is stored until the client polls for
 * it.
 */
export function confirmedOidcLoginStorageKey(id: string): string {
  return `agreed/${id}`;
}
