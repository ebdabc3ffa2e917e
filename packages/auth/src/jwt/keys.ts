/**
 * State key of the mount's configuration. A JWT mount also stores confirmed logins and roles (see roles/role-name.ts).
 */
export const configKey = 'config';

/**
 * Returns the storage key of an OIDC login that the user has confirmed in the browser but the polling client has not
 * yet collected.
 */
export function confirmedLoginKey(id: string): string {
  return `agreed/${id}`;
}
