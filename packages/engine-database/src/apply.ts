import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  type Connection,
  connectionCodec,
  type DatabaseFact,
  roleCodec,
  type StaticRole,
  staticRoleCodec,
} from './facts.generated.ts';
import { resolveDatabaseUsername } from './credentials/resolve-username.ts';
import {
  accountMarkerStorageKey,
  connectionStorageKey,
  countedUserMarkerStorageKey,
  deletedConnectionStoragePrefix,
  leaseCountStorageKey,
  orphanedAccountScanJobKey,
  usernameHmacSecretStorageKey,
  roleStorageKey,
  staticRoleStorageKey,
  orphanedAccountScanJobPrefix,
  leasedUserStorageKey,
} from './keys.ts';
import { findConnection } from './connections/find-connection.ts';
import { findStaticRole } from './roles/find-role.ts';

/** Delay before the leader resumes an unfinished rotation. Repeating a rotation is harmless. */
export const rotationRetryDelayMs = 10_000;
/** Interval between scans for accounts that this mount created but that have no lease. */
const orphanedAccountScanIntervalMs = 10 * 60_000;
/** The fact version from which a static role's write changes the markers of its accounts. */
const accountMarkerFactVersion = 14;

export function apply(state: WritableState, fact: DatabaseFact, at: FactApplyContext): undefined {
  switch (fact.type) {
    case 'connectionWritten':
      state.wake(orphanedAccountScanJobPrefix + fact.name, at.timeMs + orphanedAccountScanIntervalMs);
      discardDeletedConnection(state, fact.name);
      return putConnection(state, fact, at);
    case 'connectionDeleted':
      return deleteConnection(state, fact);
    case 'connectionReset':
      return updateConnection(state, at, fact.name, (before) => ({ ...before, resets: before.resets + 1 }));
    case 'rootPasswordGenerated':
      return updateConnection(state, at, fact.connection, (before) => ({ ...before, nextPassword: fact.password }));
    case 'rootPasswordChanged':
      return updateConnection(state, at, fact.connection, (before) => applyRootPasswordChange(before, fact));
    case 'rootRotationPostponed':
      return updateConnection(state, at, fact.connection, (before) => ({ ...before, rotateAtMs: fact.rotateAtMs }));
    case 'roleWritten':
      state.put(roleStorageKey(fact.name), roleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      return deleteRecord(state, roleStorageKey(fact.name));
    case 'staticRoleWritten':
      markAccounts(state, fact, at);
      return putStaticRole(state, fact, at);
    case 'staticRoleDeleted':
      return deleteStaticRole(state, fact, at);
    case 'staticCredentialGenerated':
      return updateStaticRole(state, at, fact.role, (before) => ({ ...before, next: fact.credential }));
    case 'staticCredentialChanged':
      return finishStaticRotation(state, fact, at);
    case 'staticRotationPostponed':
      return updateStaticRole(state, at, fact.role, (before) => ({ ...before, rotateAtMs: fact.rotateAtMs }));
    case 'markerKeyGenerated':
      // Never replace the HMAC key that tags generated usernames, or existing accounts would no longer be recognized as
      // this mount's.
      if (state.get(usernameHmacSecretStorageKey) === undefined) state.put(usernameHmacSecretStorageKey, fact.key);
      return undefined;
    case 'userLeased':
      return addLeasedUser(state, fact);
    case 'userRenamed':
      if (state.get(leasedUserStorageKey(fact.username)) === undefined) return undefined;
      state.put(leasedUserStorageKey(fact.username), Buffer.from(fact.actualUsername));
      // Record the plugin-assigned name as leased too, so that the cleanup of orphaned accounts does not drop it.
      state.put(leasedUserStorageKey(fact.actualUsername), emptyValue);
      return undefined;
    case 'userDropped':
      return removeLeasedUser(state, fact);
    case 'sweepStarted':
      if (state.get(connectionStorageKey(fact.connection)) !== undefined)
        state.wake(orphanedAccountScanJobPrefix + fact.connection, at.timeMs + orphanedAccountScanIntervalMs);
      return undefined;
    case 'orphansFound':
      // This fact changes no state. The orphaned accounts are dropped after it commits.
      return undefined;
    default:
      return fact satisfies never;
  }
}

function addLeasedUser(state: WritableState, fact: DatabaseFact & { readonly type: 'userLeased' }): undefined {
  state.put(leasedUserStorageKey(fact.username), emptyValue);
  if (fact.connection === '') return;
  state.put(countedUserMarkerStorageKey(fact.username), emptyValue);
  const countKey = leaseCountStorageKey(fact.connection);
  state.put(countKey, encodeCounter(readCounter(state.get(countKey)) + 1));
}

function removeLeasedUser(state: WritableState, fact: DatabaseFact & { readonly type: 'userDropped' }): undefined {
  state.delete(leasedUserStorageKey(resolveDatabaseUsername(state, fact.username)));
  state.delete(leasedUserStorageKey(fact.username));
  if (fact.sweepAtMs > 0) state.wake(orphanedAccountScanJobKey(fact.connection, fact.sweepAtMs), fact.sweepAtMs);
  // Update the lease count only once per user, because two nodes may record the same revocation.
  if (state.get(countedUserMarkerStorageKey(fact.username)) === undefined) return;
  state.delete(countedUserMarkerStorageKey(fact.username));
  const countKey = leaseCountStorageKey(fact.connection);
  const remaining = readCounter(state.get(countKey)) - 1;
  if (remaining > 0) state.put(countKey, encodeCounter(remaining));
  else {
    state.delete(countKey);
    discardDeletedConnection(state, fact.connection);
  }
}

/** Deletes a connection. If it has leases, retains a copy that is used only to revoke them. */
function deleteConnection(
  state: WritableState,
  { name, retainUntilMs }: DatabaseFact & { readonly type: 'connectionDeleted' },
): undefined {
  const stored = state.get(connectionStorageKey(name));
  if (retainUntilMs === 0) discardDeletedConnection(state, name);
  else if (stored !== undefined && readCounter(state.get(leaseCountStorageKey(name))) > 0) {
    state.put(deletedConnectionStoragePrefix + name, stored);
    state.wake(deletedConnectionStoragePrefix + name, retainUntilMs);
  } else if (state.get(deletedConnectionStoragePrefix + name) !== undefined)
    state.wake(deletedConnectionStoragePrefix + name, retainUntilMs);
  state.wake(orphanedAccountScanJobPrefix + name, undefined);
  deleteRecord(state, connectionStorageKey(name));
}

function discardDeletedConnection(state: WritableState, name: string): void {
  const key = deletedConnectionStoragePrefix + name;
  if (state.get(key) !== undefined) deleteRecord(state, key);
}

function deleteRecord(state: WritableState, key: string): undefined {
  state.delete(key);
  state.wake(key, undefined);
}

function putConnection(state: WritableState, changed: Connection, at: FactApplyContext): undefined {
  const key = connectionStorageKey(changed.name);
  state.put(key, connectionCodec.encode(changed));
  const { nextPassword, isRotationDisabled, rotateAtMs, staticRole } = changed;
  scheduleRotation(state, key, {
    // A static role that rotates the root password has its own job.
    isUnfinished: nextPassword !== undefined && staticRole === '',
    rotateAtMs: isRotationDisabled || changed.isRotatedBySource ? 0 : rotateAtMs,
    at,
  });
}

/** Makes the concurrent creation of another static role for these accounts conflict with this one. */
function markAccounts(state: WritableState, { username, secondUsername }: StaticRole, at: FactApplyContext): void {
  if (at.factVersion < accountMarkerFactVersion) return;
  for (const name of [username, secondUsername]) if (name !== '') state.put(accountMarkerStorageKey(name), emptyValue);
}

function putStaticRole(state: WritableState, changed: StaticRole, at: FactApplyContext): undefined {
  const key = staticRoleStorageKey(changed.name);
  state.put(key, staticRoleCodec.encode(changed));
  const rotateAtMs = changed.isRotatedBySource ? 0 : changed.rotateAtMs;
  scheduleRotation(state, key, { isUnfinished: changed.next !== undefined, rotateAtMs, at });
  if (changed.next !== undefined) updateRotatedConnection(state, at, changed, { nextPassword: changed.next.secret });
}

/** Deletes a static role. If it was rotating the root password, the connection's own job finishes that rotation. */
function deleteStaticRole(
  state: WritableState,
  { name, isRejected }: DatabaseFact & { readonly type: 'staticRoleDeleted' },
  at: FactApplyContext,
): undefined {
  const stored = findStaticRole(state, name);
  const unlinked = { staticRole: '', ...(isRejected ? { nextPassword: undefined } : {}) };
  if (stored !== undefined) updateRotatedConnection(state, at, stored, unlinked);
  deleteRecord(state, staticRoleStorageKey(name));
}

/** Updates the role's connection, but only if the role rotates its root password. */
function updateRotatedConnection(
  state: WritableState,
  at: FactApplyContext,
  role: Pick<StaticRole, 'name' | 'connection'>,
  changes: Partial<Connection>,
): void {
  const connection = findConnection(state, role.connection);
  if (connection?.staticRole === role.name) putConnection(state, { ...connection, ...changes }, at);
}

/**
 * Schedules the next credential rotation. If a rotation is still in progress, schedules a retry instead, in case the
 * current attempt fails.
 */
function scheduleRotation(
  state: WritableState,
  key: string,
  options: { readonly isUnfinished: boolean; readonly rotateAtMs: number; readonly at: FactApplyContext },
): void {
  const dueMs = options.isUnfinished ? options.at.timeMs + rotationRetryDelayMs : options.rotateAtMs;
  state.wake(key, dueMs === 0 ? undefined : dueMs);
}

// Updates a stored connection. Does nothing if it is missing, because a rotation can finish after the connection is
// deleted.

function updateConnection(
  state: WritableState,
  at: FactApplyContext,
  name: string,
  change: (before: Connection) => Connection,
): undefined {
  const stored = findConnection(state, name);
  if (stored !== undefined) putConnection(state, change(stored), at);
}

function updateStaticRole(
  state: WritableState,
  at: FactApplyContext,
  name: string,
  change: (before: StaticRole) => StaticRole,
): undefined {
  const stored = findStaticRole(state, name);
  if (stored !== undefined) putStaticRole(state, change(stored), at);
}

/**
 * Makes the pending root password the current one. Ignores a rotation that was already completed or that a new
 * configuration has replaced.
 */
function applyRootPasswordChange(
  before: Connection,
  fact: DatabaseFact & { readonly type: 'rootPasswordChanged' },
): Connection {
  const { nextPassword } = before;
  if (nextPassword === undefined || !bytesEqual(nextPassword, fact.password)) return before;
  return { ...before, password: fact.password, nextPassword: undefined, rotateAtMs: fact.rotateAtMs };
}

function bytesEqual(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, index) => byte === other[index]);
}

/**
 * Makes the pending credential the current one. Ignores a duplicate, because two nodes may finish the same rotation.
 */
function finishStaticRotation(
  state: WritableState,
  fact: DatabaseFact & { readonly type: 'staticCredentialChanged' },
  at: FactApplyContext,
): undefined {
  updateStaticRole(state, at, fact.role, (before) => {
    const { next } = before;
    if (next === undefined || next.rotation !== fact.rotation) return before;
    updateRotatedConnection(state, at, before, { password: next.secret, nextPassword: undefined });
    return { ...before, current: { ...next, sinceMs: at.timeMs }, next: undefined, rotateAtMs: fact.rotateAtMs };
  });
}
