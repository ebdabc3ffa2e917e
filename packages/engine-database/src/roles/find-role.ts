import { type Expectation, observe } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Role, roleCodec, type StaticRole, staticRoleCodec } from '../facts.generated.ts';
import { roleStorageKey, staticRoleStorageKey } from '../keys.ts';

const parseRole = memoizeParser((bytes) => roleCodec.decode(bytes));
const parseStaticRole = memoizeParser((bytes) => staticRoleCodec.decode(bytes));

type StateReader = Pick<ReadableState, 'get' | 'version'>;

export interface RoleWithExpectation<R> {
  readonly role: R;
  readonly unchanged: Expectation;
}

export function findRole(state: StateReader, name: string): RoleWithExpectation<Role> | undefined {
  const { value, unchanged } = observe(state, roleStorageKey(name));
  return value === undefined ? undefined : { role: parseRole(value), unchanged };
}

export function findStaticRole(state: StateReader, name: string): RoleWithExpectation<StaticRole> | undefined {
  const { value, unchanged } = observe(state, staticRoleStorageKey(name));
  return value === undefined ? undefined : { role: parseStaticRole(value), unchanged };
}

/** Returns the role for a credential request, or throws `invalid-input` with Vault's message. */
export function requireRoleForCredentialRequest<R>(
  found: RoleWithExpectation<R> | undefined,
  name: string,
): RoleWithExpectation<R> {
  if (found !== undefined) return found;
  throw new LockstepError('invalid-input', `unknown role: ${name}`);
}

/** Returns the role, or throws `not-found` with an empty message, as Vault does. */
export function requireRoleOrThrowNotFound<R>(found: RoleWithExpectation<R> | undefined): RoleWithExpectation<R> {
  if (found !== undefined) return found;
  throw new LockstepError('not-found', '');
}

/** Throws `invalid-input` if the name is taken. A dynamic and a static role cannot share a name. */
export function requireUniqueRoleName(existing: RoleWithExpectation<unknown> | undefined): void {
  if (existing !== undefined) throw new LockstepError('invalid-input', 'Role and Static Role names must be unique');
}
