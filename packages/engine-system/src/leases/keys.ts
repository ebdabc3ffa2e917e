import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';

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

/** Returns the end of the ids of a namespace's leases: `.<namespace id>`, or nothing in the root namespace. */
export function getLeaseIdSuffix(namespace: NamespaceId): string {
  return namespace === rootNamespace ? '' : `.${namespace}`;
}

/** Returns the namespace id at the end of a lease id, or undefined if there is none. */
export function parseLeaseIdSuffix(leaseId: string): NamespaceId | undefined {
  const id = /\.([A-Za-z0-9]{1,64})$/.exec(leaseId)?.[1];
  return id === undefined ? undefined : NamespaceId(id);
}
