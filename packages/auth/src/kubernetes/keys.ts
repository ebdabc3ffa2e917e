/** State key of the mount's configuration. For role keys, see roles/role-name.ts. */
export const configStorageKey = 'config';
