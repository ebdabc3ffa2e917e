import type { ReadableState } from '@lockstep/contract/state';
import { type NamespaceQuota, namespaceQuotaCodec } from './facts.generated.ts';
import { defaultQuotaKey } from './keys.ts';
import { readNamespace } from './read-namespaces.ts';
import { resources } from './usage.ts';

const limits = ['requestsPerSecond', ...resources] as const;

/** Returns the default quota for new namespaces. Every limit is 0 if none is set. */
export function readDefaultQuota(state: Pick<ReadableState, 'get'>): NamespaceQuota {
  const stored = state.get(defaultQuotaKey);
  return stored === undefined ? namespaceQuotaCodec.initial : namespaceQuotaCodec.decode(stored);
}

/**
 * Returns the quota of a new namespace, or undefined if it gets no limit. A default is left out if an ancestor has that
 * limit, because the ancestor's quota already counts the new namespace.
 *
 * @param ancestorIds - IDs of the namespaces that enclose the new one.
 */
export function buildInitialQuota(
  state: Pick<ReadableState, 'get'>,
  ancestorIds: readonly string[],
): NamespaceQuota | undefined {
  const quota = { ...readDefaultQuota(state) };
  const enclosing = ancestorIds.flatMap((id) => readNamespace(state, id)?.quota ?? []);
  for (const limit of limits) if (enclosing.some((ancestor) => ancestor[limit] > 0)) quota[limit] = 0;
  return limits.some((limit) => quota[limit] > 0) ? quota : undefined;
}
