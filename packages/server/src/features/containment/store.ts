import { readEntity } from '@lockstep/auth/identity/read-identity';
import type { ContainmentFact } from '@lockstep/auth/token/containment/apply';
import {
  containmentPrefix,
  itemsPrefix,
  parseContainmentKey,
  readContainment,
  readContainmentCounter,
  readItem,
} from '@lockstep/auth/token/containment/records';
import type { RetirementFact } from '@lockstep/auth/token/containment/retirements';
import { type Containment, type ContainmentItem, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { clusterMounts } from '@lockstep/storage/mounts';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import type { FactRecord } from '../../apply/transaction.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, type Scope } from '../../request/scope.ts';
import { placeItemPrefix } from '../../request/service-links.ts';
import { getScanState } from '../inventory/credentials.ts';
import { containmentLimits, shareMax } from './limits.ts';

/** Returns the token store, without tracking its reads. */
export const getStore = (runtime: Pick<StateReader, 'state'>): ReadableState =>
  getScanState(runtime, clusterMounts.token);

export function toFactRecord(
  { factVersion }: Pick<StateReader, 'factVersion'>,
  fact: ContainmentFact | RetirementFact,
): FactRecord {
  return { mount: clusterMounts.token, factVersion, fact: tokenFacts.encode(fact) };
}

export function findContainmentScope(runtime: Pick<StateReader, 'state'>, { key }: Containment): Scope | undefined {
  return findScope(runtime, parseContainmentKey(key).namespace);
}

/** Reports whether a recorded use, with the time `lastMs`, certainly lies in the period that `since` spares. */
export function isSpared({ time }: StateReader, { sparedUntilMs, blockedMs }: Containment, lastMs: number): boolean {
  return Math.min(blockedMs, lastMs + useResolutionMs + time.offsetMs) <= sparedUntilMs;
}

/** Returns the earliest cluster time at which an entity may have been created, or 0. A rewind does not correct its record. */
export function findEntityCreationMs(runtime: StateReader, { mounts }: Scope, id: string): number {
  const createdMs = readEntity(getScanState(runtime, mounts.identity), id)?.createdMs ?? 0;
  return Math.max(0, createdMs - runtime.time.offsetMs);
}

/** Yields the containments of one namespace or of all, in the order of their keys. */
export async function* scanContainments(
  runtime: StateReader,
  namespace?: NamespaceId,
  afterId = '',
): AsyncGenerator<Containment> {
  const prefix = containmentPrefix + (namespace === undefined ? '' : `${namespace}/`);
  for await (const key of scanKeys(getStore(runtime), prefix, `${prefix}${afterId}\0`)) {
    const containment = readContainment(getStore(runtime), key.slice(containmentPrefix.length));
    if (containment !== undefined) yield containment;
  }
}

/** Returns a containment's items. A wider containment discards the earlier dismissals, which `since` may have allowed. */
export async function listItems(
  runtime: StateReader,
  { key, blockedMs }: Containment,
  which: 'listed' | 'places' = 'listed',
): Promise<readonly ContainmentItem[]> {
  const items: ContainmentItem[] = [];
  const places = itemsPrefix(key) + placeItemPrefix;
  for await (const storageKey of scanKeys(getStore(runtime), which === 'places' ? places : itemsPrefix(key))) {
    if (which === 'listed' && storageKey.startsWith(places)) continue;
    const item = readItem(getStore(runtime), key, storageKey.slice(itemsPrefix(key).length));
    if (item !== undefined) items.push(item.blockedMs < blockedMs ? withoutDismissal(item) : item);
  }
  return items;
}

/** Leaves the item of the evidence unchanged, which has no kind and exists only as a dismissal. */
export const withoutDismissal = (item: ContainmentItem): ContainmentItem =>
  item.kind === '' ? item : { ...item, dismissedMs: 0 };

/** Returns the number of a containment's listed items, including closed ones. */
export const countItems = (runtime: Pick<StateReader, 'state'>, key: string): number =>
  readContainmentCounter(getStore(runtime), `items/${key}`);

/**
 * Returns how many more blocks, items or retirements a top-level namespace may store.
 *
 * @param shares - Nested parts of the namespace, outermost first. The result is then the room of the last.
 */
export function countRoom(
  runtime: Pick<StateReader, 'state'>,
  resource: keyof typeof containmentLimits,
  tenant: string,
  shares: readonly string[] = [],
): number {
  const limits = containmentLimits[resource];
  const read = (owner: string): number => readContainmentCounter(getStore(runtime), `${resource}/${owner}`);
  const narrow = (room: number, owner: string): number => Math.ceil(shareMax * (room + read(owner))) - read(owner);
  const half = limits.cluster / 2;
  const ofTenants = read('*') - read(rootNamespace);
  const free = limits.cluster - read(rootNamespace) - Math.min(half, ofTenants);
  const room =
    tenant === rootNamespace
      ? free
      : Math.min(limits.tenant - read(tenant), narrow(Math.min(free, half - ofTenants), tenant));
  return Math.max(
    0,
    shares.reduce((outer, share) => narrow(outer, `${tenant}/${share}`), room),
  );
}
