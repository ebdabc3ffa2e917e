/**
 * State key of the mount's configuration. A JWT mount also stores confirmed logins and roles (see roles/role-name.ts).
 */
export const configKey = 'config';

/** Returns the key of a confirmed login that awaits its client. The same key schedules its expiry. */
export function confirmedLoginKey(id: string): string {
  return `agreed/${id}`;
}
