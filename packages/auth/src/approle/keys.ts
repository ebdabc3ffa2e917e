/**
 * State keys of an AppRole mount. `<uid>` is unique to each role, so a role recreated under the same name inherits no
 * secret IDs. `<hash>` is a keyed hash, never the ID itself.
 */

/** State key of the HMAC key that hashes role IDs and secret IDs. */
export const saltKey = 'salt';

/** Returns the index key that maps a role ID hash to the role's state key. */
export function roleIdKey(hash: string): string {
  return `role-id/${hash}`;
}

/** Returns the key of a secret ID's record. The same key schedules its expiry. */
export function secretIdKey({ uid, hash }: { readonly uid: string; readonly hash: string }): string {
  return `${secretIdPrefix(uid)}${hash}`;
}

export function secretIdPrefix(uid: string): string {
  return `secret-id/${uid}/`;
}

export function accessorPrefix(uid: string): string {
  return `accessor/${uid}/`;
}

/** Returns the index key that maps an accessor to its secret ID hash. */
export function accessorKey(uid: string, accessor: string): string {
  return `${accessorPrefix(uid)}${accessor}`;
}

/** Returns the key of a limited-use secret ID's use count and last-use time. */
export function usesKey({ uid, hash }: { readonly uid: string; readonly hash: string }): string {
  return `uses/${uid}/${hash}`;
}

export const deletedRolePrefix = 'gone/';

/** Returns the key that schedules the cleanup of a deleted role's secret IDs. No value is stored under it. */
export function deletedRoleKey(uid: string): string {
  return `${deletedRolePrefix}${uid}`;
}
