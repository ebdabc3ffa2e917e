/** Storage keys of an LDAP mount. User and group names are lowercased unless the mount is case-sensitive. */
export const configStorageKey = 'config';
export const userPrefix = 'user/';
export const groupPrefix = 'group/';
