import { readTimedRecord, shiftFieldsBack } from '@lockstep/contract/cluster-time';
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Role, roleCodec, type StaticRole, staticRoleCodec } from '../facts.generated.ts';
import { roleStorageKey, staticRoleStorageKey } from '../keys.ts';

const parseRole = memoizeParser((bytes) => roleCodec.decode(bytes));
const parseStaticRole = memoizeParser((bytes) => staticRoleCodec.decode(bytes));

type StateReader = Pick<ReadableState, 'get' | 'rewoundMs'>;

export function findRole(state: StateReader, name: string): Role | undefined {
  const value = state.get(roleStorageKey(name));
  return value === undefined ? undefined : parseRole(value);
}

export function findStaticRole(state: StateReader, name: string): StaticRole | undefined {
  const key = staticRoleStorageKey(name);
  const role = readTimedRecord(state, key, parseStaticRole, ['rotateAtMs']);
  if (role?.current === undefined) return role;
  return { ...role, current: shiftFieldsBack(role.current, ['sinceMs'], state.rewoundMs(key)) };
}

/** Returns the role for a credential request, or throws `invalid-input` with Vault's message. */
export function requireRoleForCredentialRequest<R>(found: R | undefined, name: string): R {
  if (found !== undefined) return found;
  throw new LockstepError('invalid-input', `unknown role: ${name}`);
}

/** Returns the role, or throws `not-found` with an empty message, as Vault does. */
export function requireRoleOrThrowNotFound<R>(found: R | undefined): R {
  if (found !== undefined) return found;
  throw new LockstepError('not-found', '');
}

/** Throws `invalid-input` if the name is taken. A dynamic and a static role cannot share a name. */
export function requireUniqueRoleName(existing: object | undefined): void {
  if (existing !== undefined) throw new LockstepError('invalid-input', 'Role and Static Role names must be unique');
}

/**
 * Implements `Exposure.countRotations`. A read can return a pending password, whose rotation the first write only
 * finishes.
 */
export function countRotations(state: ReadableState, name: string): number | undefined {
  const role = findStaticRole(state, name);
  return role && (role.secondUsername === '' ? 1 : 2) + (role.next === undefined ? 0 : 1);
}
