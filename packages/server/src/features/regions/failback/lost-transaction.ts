import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { tokenStorageKey } from '@lockstep/auth/token/keys';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import { isObject } from '@lockstep/contract/fields';
import { type MountId, splitMountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { leaseKey } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { clusterMounts, getSiblingMounts, internalMountId } from '@lockstep/storage/mounts';
import { findEngineForMountId } from '../../../apply/mount-engines.ts';
import type { FactRecord, Transaction } from '../../../apply/transaction.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findMountedEngine } from '../../../request/resolve-mount.ts';
import { findScope } from '../../../request/scope.ts';
import { isMissing } from '../../containment/carryover.ts';
import { findContainmentScope } from '../../containment/store.ts';

type Runtime = Pick<StateReader, 'state'>;

/** A fact of a transaction that a promotion lost. */
export interface LostFact {
  /** What an operator sees. It has names, and no values. */
  readonly description: JsonObject;
  /** The fact to record now, if it is a revocation or a certificate that the state lacks. */
  readonly repeat: FactRecord | undefined;
}

/** The fields of a fact that name its subject. They also appear in request paths, so none is secret. */
const nameFields = ['name', 'path', 'serial', 'issuerId', 'entityId', 'groupId', 'accountId', 'trustDomain'];

/** The types of facts whose `id` is as public as a name. */
const publicIdTypes = /^(?:alias|entity|group|mfaEnforcement|mfaMethod|mount|namespace)/;

/** Describes the facts of a lost transaction, except for the server's bookkeeping, and selects those to repeat. */
export function examineLostTransaction(runtime: Runtime, transaction: Transaction): readonly LostFact[] {
  const isCleanup = isCleanupTransaction(transaction);
  return transaction.facts.flatMap((record): readonly LostFact[] => {
    if (record.mount === internalMountId || record.mount === clusterMounts.uses) return [];
    const { namespace, localId } = splitMountId(record.mount);
    const system = runtime.state(getSiblingMounts(record.mount).system);
    const fact = findEngineForMountId(record.mount, system)?.decodeFact(record.fact);
    const fields = isObject(fact) ? fact : {};
    // A mount that was enabled after the fork has no known engine.
    const type = typeof fields['type'] === 'string' ? fields['type'] : 'unknown';
    if (type === 'chainHeadsReported') return [];
    const description = {
      namespace: findScope(runtime, namespace)?.path ?? namespace,
      mount: findMountedEngine(system, record.mount)?.view.path ?? localId,
      type,
      name: findSubject(system, type, fields),
    };
    const repeated = isCleanup ? undefined : selectFactToRepeat(runtime, record);
    return [{ description, repeat: repeated === undefined ? undefined : { ...record, fact: repeated } }];
  });
}

function findSubject(system: ReadableState, type: string, fields: { readonly [name: string]: unknown }): string {
  const id = publicIdTypes.test(type) && typeof fields['id'] === 'string' ? fields['id'] : '';
  const name = nameFields.map((field) => fields[field]).find((value) => typeof value === 'string');
  return name ?? findMountedEngine(system, id)?.view.path ?? id;
}

function selectFactToRepeat(runtime: Runtime, { mount, fact: bytes }: FactRecord): Uint8Array | undefined {
  const state = runtime.state(mount);
  const untracked = ignoreConflicts(state, 'the holder of a token or lease must not stop the failback by renewing it');
  if (mount === clusterMounts.token) {
    const fact = tokenFacts.decode(bytes);
    if (fact.type === 'containmentStarted')
      return isMissing(runtime, fact) && findContainmentScope(runtime, fact) !== undefined ? bytes : undefined;
    if (fact.type === 'principalRetired') return findRetirement(state, fact.principal) ? undefined : bytes;
    return fact.type === 'tokenRevoked' && readTokenRecord(untracked, fact.id) !== undefined ? bytes : undefined;
  }
  if (isLeaseMount(mount)) {
    const fact = leaseFacts.decode(bytes);
    if (fact.type !== 'leaseRevocationsStarted') return undefined;
    const ids = fact.ids.filter((id) => readLease(untracked, id)?.isRevoking === false);
    return ids.length === 0 ? undefined : leaseFacts.encode({ ...fact, ids });
  }
  const found = findMountedEngine(runtime.state(getSiblingMounts(mount).system), mount);
  return found?.leftMs === undefined && found?.engine.repeatsLostFact?.(bytes, state) === true ? bytes : undefined;
}

/**
 * Returns whether the old leader removed tokens or leases by itself. That must not be repeated: the new primary may have
 * renewed what expired there, and it cleans up after a repeated revocation anyway.
 *
 * An expiry expects only that its records are unchanged. A request expects either nothing, or more.
 */
export function isCleanupTransaction({ facts, expects }: Transaction): boolean {
  const endedKeys = new Set<string>();
  for (const { mount, fact: bytes } of facts) {
    const fact = mount === clusterMounts.token ? tokenFacts.decode(bytes) : undefined;
    if (fact?.type === 'dependentsCleanedUp') return true;
    if (fact?.type === 'tokenRevoked') endedKeys.add(tokenStorageKey(fact.id));
    const lease = isLeaseMount(mount) ? leaseFacts.decode(bytes) : undefined;
    if (lease?.type === 'leaseRevocationsStarted' || lease?.type === 'leasesDeleted')
      for (const id of lease.ids) endedKeys.add(leaseKey(id));
  }
  return expects.length > 0 && expects.every((expect) => expect.kind === 'unchanged' && endedKeys.has(expect.key));
}

function isLeaseMount(mount: MountId): boolean {
  return mount === getSiblingMounts(mount).lease;
}
