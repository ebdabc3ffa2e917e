/** Storage keys of the token store. A token's `id` is its HMAC, never the token itself. */

/** Storage key of the secret salt used to derive token IDs. */
export const saltStorageKey = 'salt';

export const accessorPrefix = 'accessor/';

export const tokenPrefix = 'token/';

/** Returns the storage key of a token's record. */
export function tokenStorageKey(id: string): string {
  return `${tokenPrefix}${id}`;
}

/** Returns the index key that maps an accessor to its token ID. */
export function accessorIndexKey(accessor: string): string {
  return `${accessorPrefix}${accessor}`;
}

/** Returns the storage key of a limited-use token's use counter. */
export function tokenUseCountStorageKey(id: string): string {
  return `uses/${id}`;
}

/** Returns the index prefix of a token's children. Values are empty. */
export function childTokensPrefix(parentId: string): string {
  return `child/${parentId}/`;
}

/** Returns the index prefix of the tokens issued by an auth mount. Values are empty. */
export function tokensByAuthMountPrefix(mount: string): string {
  return `login/${mount}/`;
}

/** Returns the storage key whose presence indicates that a token has child tokens, leases or cubbyhole data. */
export function tokenHasDependentsStorageKey(id: string): string {
  return `held/${id}`;
}

export const revokedTokenCleanupPrefix = 'ended/';

/**
 * Returns the storage key that marks a revoked token as needing cleanup of its child tokens, leases and cubbyhole. If
 * the stored value is `releasesChildren`, the child tokens are kept.
 */
export function revokedTokenCleanupStorageKey(id: string): string {
  return `${revokedTokenCleanupPrefix}${id}`;
}

export const rolePrefix = 'role/';

export function tokenRoleStorageKey(name: string): string {
  return `${rolePrefix}${name}`;
}

export const expiryIndexPrefix = 'due/';

/**
 * Returns a storage key in the index of tokens by expiry time. The time is zero-padded so that keys sort
 * chronologically. Values are empty.
 */
export function expiryIndexKey(expiresMs: number, id: string): string {
  return `${expiryIndexPrefix}${String(expiresMs).padStart(15, '0')}/${id}`;
}

/** Extracts the expiry time, in epoch milliseconds, from a key built by `expiryIndexKey`. */
export function parseExpiryFromIndexKey(key: string): number {
  return Number(key.slice(expiryIndexPrefix.length, expiryIndexPrefix.length + 15));
}
