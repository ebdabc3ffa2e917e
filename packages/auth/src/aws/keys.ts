// State keys of the mount. For role keys, see roles/role-name.ts.
export const clientConfigKey = 'config/client';
export const identityConfigKey = 'config/identity';
export const accountRolePrefix = 'config/sts/';

export function accountRoleKey(accountId: string): string {
  return `${accountRolePrefix}${accountId}`;
}
