// Storage keys of the cluster's `namespace` mount.

/** Storage key of the counter of namespace records. It is absent in a cluster that has only the root namespace. */
export const namespaceCountKey = 'count';

/** Storage key of the quota that new namespaces get. It is absent if there is none. */
export const defaultQuotaKey = 'default-quota';

/** Storage key prefix of the markers of namespaces that have cleanup work. The sweeper visits no other namespace. */
export const namespaceSweepPrefix = 'sweep/';

export function namespaceRecordKey(id: string): string {
  return `id/${id}`;
}

/** Returns the prefix of the index that maps the lower-case names of a namespace's children to their ids. */
export function childNamespacePrefix(parentId: string): string {
  return `name/${parentId}/`;
}

export function childNamespaceKey(parentId: string, name: string): string {
  return childNamespacePrefix(parentId) + name.toLowerCase();
}

/** Returns the storage key of the counter of children that have a name in the index. */
export function childNameCountKey(parentId: string): string {
  return `names/${parentId}`;
}

/** Returns the storage key of the counter of child records, including deleted children whose keys still exist. */
export function childRecordCountKey(parentId: string): string {
  return `records/${parentId}`;
}

/** Returns the storage key of the resource counts of a namespace and its descendants. */
export function namespaceUsageKey(id: string): string {
  return `usage/${id}`;
}

/**
 * Returns the storage key of the addresses and plugins that a namespace may use. It is absent if they are inherited.
 */
export function namespaceAccessKey(id: string): string {
  return `access/${id}`;
}
