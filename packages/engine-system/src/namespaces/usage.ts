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

const parseUsage = memoizeParser(namespaceUsageCodec.decode);

/** Returns the usage of a namespace and its descendants. For the root namespace, it counts only the descendants. */
export function readUsage(state: Pick<ReadableState, 'get'>, id: string): NamespaceUsage {
  const stored = state.get(namespaceUsageKey(id));
  return stored === undefined ? namespaceUsageCodec.initial : parseUsage(stored);
}

/**
 * Adds `delta` to the usage of one namespace. A record is deleted when all of its counts are 0, so a deleted namespace
 * leaves none behind.
 */
export function addUsage(state: WritableState, id: string, delta: ResourceCounts): ResourceCounts {
  const usage = { ...readUsage(state, id) };
  for (const resource of resources) usage[resource] = Math.max(0, usage[resource] + delta[resource]);
  if (resources.every((resource) => usage[resource] === 0)) state.delete(namespaceUsageKey(id));
  else state.put(namespaceUsageKey(id), namespaceUsageCodec.encode(usage));
  return usage;
}

/** Returns the message for a request that a namespace's quota refuses. */
export function describeExceededQuota(path: string, quota: NamespaceQuota, resource: Resource): string {
  const limit = `max_${resourceNames[resource]} (${quota[resource]})`;
  return `namespace "${path}" has reached its quota ${limit}; reduce its usage, or ask an administrator of its parent to raise the quota`;
}
