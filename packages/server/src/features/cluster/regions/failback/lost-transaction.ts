import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { tokenStorageKey } from '@lockstep/auth/token/keys';
import { isObject } from '@lockstep/contract/fields';
import { type MountId, splitMountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { leaseKey } from '@lockstep/engine-system/leases/keys';
import { clusterMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { findEngineForMountId } from '../../../../apply/mount-engines.ts';
import type { FactRecord, Transaction } from '../../../../apply/transaction.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import { findMountedEngine } from '../../../../request/routing/resolve-mount.ts';
import { findScope } from '../../../../request/scope.ts';
import type { RuntimeFeatures } from '../../../../request/runtime-features.ts';
import { type RecordRules, getBuiltInMountId } from '../../../../request/record-rules.ts';

type Runtime = Pick<StateReader, 'state'> & { readonly features: Pick<RuntimeFeatures, 'records'> };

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
    const { namespace, localId } = splitMountId(record.mount);
    const rules = runtime.features.records.filter(({ mount }) => getBuiltInMountId(mount) === localId);
    if (rules.length > 0 && rules.every(({ afterPromotion }) => afterPromotion === 'ignored')) return [];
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
    const repeated = isCleanup ? undefined : selectFactToRepeat(runtime, record, rules);
    return [{ description, repeat: repeated === undefined ? undefined : { ...record, fact: repeated } }];
  });
}

function findSubject(system: ReadableState, type: string, fields: { readonly [name: string]: unknown }): string {
  const id = publicIdTypes.test(type) && typeof fields['id'] === 'string' ? fields['id'] : '';
  const name = nameFields.map((field) => fields[field]).find((value) => typeof value === 'string');
  return name ?? findMountedEngine(system, id)?.view.path ?? id;
}

function selectFactToRepeat(runtime: Runtime, lost: FactRecord, rules: readonly RecordRules[]): Uint8Array | undefined {
  if (rules.length > 0)
    return rules
      .map(({ afterPromotion: select }) => (typeof select === 'function' ? select(runtime, lost) : undefined))
      .find(Boolean);
  const { mount, fact: bytes } = lost;
  const state = runtime.state(mount);
  const found = findMountedEngine(runtime.state(getSiblingMounts(mount).system), mount);
  return found?.leftMs === undefined && found?.engine.repeatsLostFact?.(bytes, state) === true ? bytes : undefined;
}

/**
 * Returns whether the old leader removed tokens or leases by itself. That must not be repeated: the new primary may
 * have renewed what expired there, and it cleans up after a repeated revocation anyway.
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
    if (lease !== undefined && 'ids' in lease) for (const id of lease.ids) endedKeys.add(leaseKey(id));
  }
  return expects.length > 0 && expects.every((expect) => expect.kind === 'unchanged' && endedKeys.has(expect.key));
}

function isLeaseMount(mount: MountId): boolean {
  return mount === getSiblingMounts(mount).lease;
}
