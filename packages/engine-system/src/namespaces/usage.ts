import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { type NamespaceQuota, type NamespaceUsage, namespaceUsageCodec } from './facts.generated.ts';
import { namespaceUsageKey } from './keys.ts';

/** The resources that are counted for a namespace and its descendants, with their names in the API. */
export const resourceNames = {
  leases: 'leases',
  tokens: 'tokens',
  mounts: 'mounts',
  namespaces: 'namespaces',
  storageBytes: 'storage_bytes',
} as const;

export type Resource = keyof typeof resourceNames;
export type ResourceCounts = { readonly [R in Resource]: number };

export const resources: readonly Resource[] = ['leases', 'tokens', 'mounts', 'namespaces', 'storageBytes'];
export const usageCounters: readonly (keyof Usage)[] = [...resources, 'unauthenticatedStorageBytes'];

const parseUsage = memoizeParser(namespaceUsageCodec.decode);

/** Resource counts in which `storageBytes` excludes the records that unauthenticated clients can create. */
export interface Usage extends ResourceCounts {
  readonly unauthenticatedStorageBytes: number;
}

/** Returns the usage of a namespace and its descendants. For the root namespace, it counts only the descendants. */
export function readUsage(state: Pick<ReadableState, 'get'>, id: string): Usage {
  return splitStorage(readStoredUsage(state, id));
}

/**
 * Adds `delta` to the usage of one namespace. A record is deleted when all of its counts are 0, so a deleted namespace
 * leaves none behind.
 */
export function addUsage(state: WritableState, id: string, delta: Usage): Usage {
  const usage = { ...readStoredUsage(state, id) };
  // The stored size is the total.
  const total = { ...delta, storageBytes: delta.storageBytes + delta.unauthenticatedStorageBytes };
  for (const counter of usageCounters) usage[counter] = Math.max(0, usage[counter] + total[counter]);
  if (usageCounters.every((counter) => usage[counter] === 0)) state.delete(namespaceUsageKey(id));
  else state.put(namespaceUsageKey(id), namespaceUsageCodec.encode(usage));
  return splitStorage(usage);
}

function readStoredUsage(state: Pick<ReadableState, 'get'>, id: string): NamespaceUsage {
  const stored = state.get(namespaceUsageKey(id));
  return stored === undefined ? namespaceUsageCodec.initial : parseUsage(stored);
}

function splitStorage(stored: NamespaceUsage): Usage {
  return { ...stored, storageBytes: stored.storageBytes - stored.unauthenticatedStorageBytes };
}

/** Returns the message for a request that a namespace's quota refuses. */
export function describeExceededQuota(path: string, quota: NamespaceQuota, resource: Resource): string {
  const limit = `max_${resourceNames[resource]} (${quota[resource]})`;
  return `namespace "${path}" has reached its quota ${limit}; reduce its usage, or ask an administrator of its parent to raise the quota`;
}
