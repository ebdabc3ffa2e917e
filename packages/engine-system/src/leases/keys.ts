/** Storage key prefix of lease records. */

export const leasePrefix = 'lease/';

/** Returns a lease's storage key, which also identifies its scheduled expiry. */
export function leaseKey(id: string): string {
  return `${leasePrefix}${id}`;
}

/** Returns the prefix of the index of a token's leases. Index entries have empty values. */
export function tokenLeasesPrefix(tokenId: string): string {
  return `token/${tokenId}/`;
}

/** Returns the storage key of the counter of a mount's unrevoked leases. */
export function leaseCountKey(mount: string): string {
  return `count/${mount}`;
}

/** Storage key of the counter of unrevoked leases across all mounts. */
export const totalLeaseCountKey = 'total';
