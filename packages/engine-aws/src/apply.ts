import type { FactApplyContext } from '@lockstep/contract/engine';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyStagedEntry } from '@lockstep/contract/take-over';
import { usernameHmacSecretStorageKey } from '@lockstep/username-template/keys';
import {
  type AwssecretsFact,
  leaseConfigCodec,
  roleCodec,
  type RootConfig,
  rootConfigCodec,
  type StaticRole,
  staticRoleCodec,
  type UserKeys,
  userKeysCodec,
} from './facts.generated.ts';
import {
  leaseConfigKey,
  leasedUserPrefix,
  orphanScanKey,
  rolePrefix,
  rootConfigKey,
  staticRolePrefix,
  staticUserPrefix,
} from './keys.ts';
import { findStaticRole, getNextRotationMs, getRootConfig } from './records.ts';

/** Delay before the leader resumes an unfinished rotation. It exceeds the longest step. */
const rotationRetryDelayMs = 30_000;
/** Interval between scans for users that the mount created, but that have no lease. */
const orphanScanIntervalMs = 10 * 60_000;

/** Applies a fact to the state. Must be deterministic: no clock, randomness or I/O. */
export function apply(state: WritableState, fact: AwssecretsFact, at: FactApplyContext): undefined {
  switch (fact.type) {
    case 'rootConfigWritten':
      return putRootConfig(state, fact, at);
    case 'leaseConfigWritten':
      state.put(leaseConfigKey, leaseConfigCodec.encode(fact));
      return undefined;
    case 'roleWritten':
      state.put(rolePrefix + fact.name, roleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(rolePrefix + fact.name);
      return undefined;
    case 'staticRoleWritten':
      state.put(staticUserPrefix + fact.userId, Buffer.from(fact.name));
      return putStaticRole(state, fact, at);
    case 'staticRoleDeleted':
      return deleteStaticRole(state, fact.name);
    case 'keysChanged':
      return updateKeys(state, at, fact.staticRole, () => fact.keys);
    case 'keyCreated':
      return updateKeys(state, at, fact.staticRole, (keys) =>
        keys.rotation?.attempt === fact.attempt ? { ...keys, rotation: { ...keys.rotation, next: fact.key } } : keys,
      );
    case 'tagSecretGenerated':
      if (state.get(usernameHmacSecretStorageKey) !== undefined) return undefined;
      state.put(usernameHmacSecretStorageKey, fact.secret.reveal());
      return scheduleOrphanScan(state, at);
    case 'userLeased':
      state.put(leasedUserPrefix + fact.username, emptyValue);
      return undefined;
    case 'userDeleted':
      if (fact.repeatAtMs === 0) state.delete(leasedUserPrefix + fact.username);
      state.wake(leasedUserPrefix + fact.username, fact.repeatAtMs || undefined);
      return undefined;
    case 'orphanScanStarted':
      return scheduleOrphanScan(state, at);
    case 'orphansFound':
      return undefined;
    case 'entryStaged':
      return applyStagedEntry(state, fact);
    default:
      return fact satisfies never;
  }
}

function scheduleOrphanScan(state: WritableState, at: FactApplyContext): undefined {
  state.wake(orphanScanKey, at.timeMs + orphanScanIntervalMs);
}

function putRootConfig(state: WritableState, config: RootConfig, at: FactApplyContext): undefined {
  state.put(rootConfigKey, rootConfigCodec.encode(config));
  state.wake(rootConfigKey, config.keys?.rotation && at.timeMs + rotationRetryDelayMs);
}

function putStaticRole(state: WritableState, role: StaticRole, at: FactApplyContext): undefined {
  const { keys = userKeysCodec.initial } = role;
  const isUnfinished = keys.rotation !== undefined || keys.current === undefined;
  const dueMs = isUnfinished ? at.timeMs + rotationRetryDelayMs : getNextRotationMs({ ...role, keys });
  state.put(staticRolePrefix + role.name, staticRoleCodec.encode(role));
  state.wake(staticRolePrefix + role.name, dueMs);
}

function deleteStaticRole(state: WritableState, name: string): undefined {
  const role = findStaticRole(state, name);
  if (role === undefined) return;
  state.delete(staticUserPrefix + role.userId);
  state.delete(staticRolePrefix + name);
  state.wake(staticRolePrefix + name, undefined);
}

function updateKeys(
  state: WritableState,
  at: FactApplyContext,
  staticRole: string,
  change: (keys: UserKeys) => UserKeys | undefined,
): undefined {
  if (staticRole === '') {
    const config = getRootConfig(state);
    return putRootConfig(state, { ...config, keys: change(config.keys) }, at);
  }
  const role = findStaticRole(state, staticRole);
  if (role !== undefined) putStaticRole(state, { ...role, keys: change(role.keys) }, at);
}
