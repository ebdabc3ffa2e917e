import type { AppliedAt } from '@lockstep/contract/engine';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  type Connection,
  connectionCodec,
  type DatabaseFact,
  roleCodec,
  type StaticRole,
  staticRoleCodec,
} from './facts.generated.ts';
import { givenName } from './credentials/given-name.ts';
import { connectionKey, extraSweepKey, markKey, roleKey, staticRoleKey, sweepPrefix, userKey } from './keys.ts';
import { sweepEveryMs, unfinishedRetryMs } from './limits.ts';

export function apply(state: WritableState, fact: DatabaseFact, at: AppliedAt): undefined {
  switch (fact.type) {
    case 'connectionWritten':
      state.wake(sweepPrefix + fact.name, at.timeMs + sweepEveryMs);
      return putConnection(state, fact, at);
    case 'connectionDeleted':
      state.wake(sweepPrefix + fact.name, undefined);
      return forget(state, connectionKey(fact.name));
    case 'connectionReset':
      return changeConnection(state, at, fact.name, (before) => ({ ...before, resets: before.resets + 1 }));
    case 'rootPasswordGenerated':
      return changeConnection(state, at, fact.connection, (before) => ({ ...before, nextPassword: fact.password }));
    case 'rootPasswordChanged':
      return changeConnection(state, at, fact.connection, (before) => rootChanged(before, fact));
    case 'rootRotationPostponed':
      return changeConnection(state, at, fact.connection, (before) => ({ ...before, rotateAtMs: fact.rotateAtMs }));
    case 'roleWritten':
      state.put(roleKey(fact.name), roleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      return forget(state, roleKey(fact.name));
    case 'staticRoleWritten':
      return putStaticRole(state, fact, at);
    case 'staticRoleDeleted':
      return forget(state, staticRoleKey(fact.name));
    case 'staticCredentialGenerated':
      return changeStaticRole(state, at, fact.role, (before) => ({ ...before, next: fact.credential }));
    case 'staticCredentialChanged':
      return changeStaticRole(state, at, fact.role, (before) => credentialChanged(before, fact, at));
    case 'staticRotationPostponed':
      return changeStaticRole(state, at, fact.role, (before) => ({ ...before, rotateAtMs: fact.rotateAtMs }));
    case 'markerKeyGenerated':
      // Never replace the key: usernames marked with the old one would no longer be recognized.
      if (state.get(markKey) === undefined) state.put(markKey, fact.key);
      return undefined;
    case 'userLeased':
      state.put(userKey(fact.username), emptyValue);
      return undefined;
    case 'userRenamed':
      if (state.get(userKey(fact.username)) === undefined) return undefined;
      state.put(userKey(fact.username), Buffer.from(fact.actualUsername));
      // Index the plugin-assigned name too, so that the orphan sweep does not drop the account.
      state.put(userKey(fact.actualUsername), emptyValue);
      return undefined;
    case 'userDropped':
      state.delete(userKey(givenName(state, fact.username)));
      state.delete(userKey(fact.username));
      if (fact.sweepAtMs > 0) state.wake(extraSweepKey(fact.connection, fact.sweepAtMs), fact.sweepAtMs);
      return undefined;
    case 'sweepStarted':
      if (state.get(connectionKey(fact.connection)) !== undefined)
        state.wake(sweepPrefix + fact.connection, at.timeMs + sweepEveryMs);
      return undefined;
    case 'orphansFound':
      // This fact changes no state. An effect drops the orphaned accounts.
      return undefined;
    default:
      return fact satisfies never;
  }
}

function forget(state: WritableState, key: string): undefined {
  state.delete(key);
  state.wake(key, undefined);
}

function putConnection(state: WritableState, changed: Connection, at: AppliedAt): undefined {
  const key = connectionKey(changed.name);
  state.put(key, connectionCodec.encode(changed));
  const { nextPassword, isRotationDisabled, rotateAtMs } = changed;
  wakeFor(state, key, {
    isUnfinished: nextPassword !== undefined,
    rotateAtMs: isRotationDisabled ? 0 : rotateAtMs,
    at,
  });
}

function putStaticRole(state: WritableState, changed: StaticRole, at: AppliedAt): undefined {
  const key = staticRoleKey(changed.name);
  state.put(key, staticRoleCodec.encode(changed));
  wakeFor(state, key, { isUnfinished: changed.next !== undefined, rotateAtMs: changed.rotateAtMs, at });
}

/** Schedules the next rotation, or an early retry of an unfinished one in case its request has failed. */
function wakeFor(
  state: WritableState,
  key: string,
  of: { readonly isUnfinished: boolean; readonly rotateAtMs: number; readonly at: AppliedAt },
): void {
  const dueMs = of.isUnfinished ? of.at.timeMs + unfinishedRetryMs : of.rotateAtMs;
  state.wake(key, dueMs === 0 ? undefined : dueMs);
}

// A rotation can finish after its connection or role was deleted, so these updates ignore missing records.

function changeConnection(
  state: WritableState,
  at: AppliedAt,
  name: string,
  change: (before: Connection) => Connection,
): undefined {
  const stored = state.get(connectionKey(name));
  if (stored !== undefined) putConnection(state, change(connectionCodec.decode(stored)), at);
}

function changeStaticRole(
  state: WritableState,
  at: AppliedAt,
  name: string,
  change: (before: StaticRole) => StaticRole,
): undefined {
  const stored = state.get(staticRoleKey(name));
  if (stored !== undefined) putStaticRole(state, change(staticRoleCodec.decode(stored)), at);
}

/**
 * Makes the pending root password current. Ignores a rotation that was already completed or superseded by a new
 * configuration.
 */
function rootChanged(before: Connection, fact: DatabaseFact & { readonly type: 'rootPasswordChanged' }): Connection {
  const { nextPassword } = before;
  if (nextPassword === undefined || !isSame(nextPassword, fact.password)) return before;
  return { ...before, password: fact.password, nextPassword: undefined, rotateAtMs: fact.rotateAtMs };
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, index) => byte === other[index]);
}

/** Makes the pending credential current. Ignores a duplicate, because two nodes may finish the same rotation. */
function credentialChanged(
  before: StaticRole,
  fact: DatabaseFact & { readonly type: 'staticCredentialChanged' },
  at: AppliedAt,
): StaticRole {
  const { next } = before;
  if (next === undefined || next.rotation !== fact.rotation) return before;
  return { ...before, current: { ...next, sinceMs: at.timeMs }, next: undefined, rotateAtMs: fact.rotateAtMs };
}
