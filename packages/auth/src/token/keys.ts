/** State keys of the token mount. `<id>` is a token's keyed hash, never the token itself. */

/** State key of the HMAC key that derives token IDs. */
export const saltKey = 'salt';

export const accessorPrefix = 'accessor/';

export const tokenPrefix = 'token/';

/** Returns the key of a token's record. */
export function tokenKey(id: string): string {
  return `${tokenPrefix}${id}`;
}

/** Returns the index key that maps an accessor to its token ID. */
export function accessorKey(accessor: string): string {
  return `${accessorPrefix}${accessor}`;
}

/** Returns the key of a limited-use token's use counter. */
export function usesKey(id: string): string {
  return `uses/${id}`;
}

/** Returns the index prefix of a token's children. Values are empty. */
export function childPrefix(parentId: string): string {
  return `child/${parentId}/`;
}

/** Returns the index prefix of the tokens issued by an auth mount. Values are empty. */
export function loginPrefix(mount: string): string {
  return `login/${mount}/`;
}

/** Returns the key of an empty marker that is set once a token has children, leases or cubbyhole data. */
export function hasDependentsKey(id: string): string {
  return `held/${id}`;
}

export const pendingCleanupPrefix = 'ended/';

/**
 * Returns the marker key of a revoked token whose dependents await cleanup. The value is `releasesChildren` if its
 * children stay valid.
 */
export function pendingCleanupKey(id: string): string {
  return `${pendingCleanupPrefix}${id}`;
}

export const rolePrefix = 'role/';

export function roleKey(name: string): string {
  return `${rolePrefix}${name}`;
}

export const duePrefix = 'due/';

/**
 * Returns a key in the sweeper's expiry index. Padding to 15 digits preserves numeric order until the year 33658.
 * Values are empty.
 */
export function dueKey(expiresMs: number, id: string): string {
  return `${duePrefix}${String(expiresMs).padStart(15, '0')}/${id}`;
}

/** Extracts the expiry time, in epoch milliseconds, from a key built by `dueKey`. */
export function parseDueTime(key: string): number {
  return Number(key.slice(duePrefix.length, duePrefix.length + 15));
}
