import type { ContainmentFact } from '@lockstep/auth/token/containment/apply';
import {
  containmentPrefix,
  parseContainmentKey,
  readContainment,
  readContainmentCounter,
} from '@lockstep/auth/token/containment/records';
import type { RetirementFact } from '@lockstep/auth/token/containment/retirements';
import { type Containment, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findScope, type Scope } from '../../../request/scope.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { containmentLimits } from './limits.ts';

/** The fraction that a tenant or team may use of the room that the others leave. None can therefore use all of it. */
const shareMax = 2 / 3;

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

/** Reports whether the state lacks a containment, its latest blocks or its name. */
export function isMissing(runtime: Pick<StateReader, 'state'>, { key, blockedMs, name }: Containment): boolean {
  const stored = readContainment(getStore(runtime), key);
  return stored === undefined || stored.blockedMs < blockedMs || (stored.name === '' && name !== '');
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

/**
 * Returns how many more blocks or retirements a top-level namespace may store.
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
