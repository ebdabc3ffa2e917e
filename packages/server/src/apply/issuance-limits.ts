// While expiry lags, the leader stores a limit on new credentials of the same group. The count is replicated, so the
// limit holds for the cluster as a whole. `features/api/cleanup/backpressure.ts` sets the limits.
import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { Engine } from '@lockstep/contract/engine';
import { type MountId, type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type IssuanceLimitSet, issuanceLimitSetCodec } from './facts.generated.ts';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';

const rootTokenGroup = 'tokens';

/** Returns the group of the stored tokens of the root namespace, or of a top-level namespace and its descendants. */
export function getTokenIssuanceGroup(tenant: NamespaceId): string {
  return tenant === rootNamespace ? rootTokenGroup : `${rootTokenGroup}/${tenant}`;
}

export function isTokenIssuanceGroup(group: string): boolean {
  return group === rootTokenGroup || group.startsWith(`${rootTokenGroup}/`);
}

/** Returns the group of a lease: its mount and, if it has one, its external system. */
export function getLeaseIssuanceGroup(
  mount: { readonly id: MountId; readonly engine: Engine; readonly state: ReadableState },
  payload: Uint8Array,
): string {
  return `${mount.id}/${mount.engine.externalSystem?.({ kind: 'revoke', payload }, mount.state) ?? ''}`;
}

const limitStoragePrefix = 'issuance-limit/';
const limitStorageKey = (group: string): string => `${limitStoragePrefix}${group}`;

/** Returns the key of the counter of credentials that were issued since the group's limit was set. */
export const issuanceCountStorageKey = (group: string): string => `issuance-count/${group}`;

/** Returns the group's limit, or undefined if it has none or the limit has lapsed. */
export function readIssuanceLimit(internal: ReadableState, group: string, nowMs: number): IssuanceLimitSet | undefined {
  const stored = internal.get(limitStorageKey(group));
  if (stored === undefined) return undefined;
  const limit = issuanceLimitSetCodec.decode(stored);
  const untilMs = limit.untilMs - readTotalRewoundMs(internal);
  return nowMs < untilMs ? { ...limit, untilMs } : undefined;
}

/** Lists the limits that are in force, among the first `limit` stored ones. */
export async function listIssuanceLimits(
  internal: ReadableState,
  nowMs: number,
  limit: number,
): Promise<readonly IssuanceLimitSet[]> {
  const keys = await internal.keys({ prefix: limitStoragePrefix, limit });
  return keys.flatMap((key) => readIssuanceLimit(internal, key.slice(limitStoragePrefix.length), nowMs) ?? []);
}

/**
 * Lists the limits that have lapsed, among the first `limit` stored ones, each with the key and version of its record.
 */
export async function listLapsedIssuanceLimits(
  internal: ReadableState,
  nowMs: number,
  limit: number,
): Promise<readonly { readonly group: string; readonly key: string; readonly version: number }[]> {
  const keys = await internal.keys({ prefix: limitStoragePrefix, limit });
  return keys
    .map((key) => ({ group: key.slice(limitStoragePrefix.length), key, version: internal.version(key) }))
    .filter(({ group }) => readIssuanceLimit(internal, group, nowMs) === undefined);
}

/** Replaces a group's limit and resets its count. A limit with `untilMs` 0 is removed. */
export function applyIssuanceLimit(internal: WritableState, limit: IssuanceLimitSet): undefined {
  internal.delete(issuanceCountStorageKey(limit.group));
  if (limit.untilMs === 0) internal.delete(limitStorageKey(limit.group));
  else
    internal.put(
      limitStorageKey(limit.group),
      issuanceLimitSetCodec.encode({ ...limit, untilMs: limit.untilMs + readTotalRewoundMs(internal) }),
    );
}

/** Counts one credential against a group's limit, unless the limit was removed meanwhile. */
export function applyIssuanceCount(internal: WritableState, group: string): undefined {
  if (internal.get(limitStorageKey(group)) === undefined) return;
  const key = issuanceCountStorageKey(group);
  internal.put(key, encodeCounter(readCounter(internal.get(key)) + 1));
}
