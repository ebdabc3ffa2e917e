import { type Expect, observe } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type Role, roleCodec, type StaticRole, staticRoleCodec } from '../facts.generated.ts';
import { roleKey, staticRoleKey } from '../keys.ts';

const parseRole = memoise((bytes) => roleCodec.decode(bytes));
const parseStaticRole = memoise((bytes) => staticRoleCodec.decode(bytes));

type Points = Pick<ReadableState, 'get' | 'version'>;

export interface Found<R> {
  readonly role: R;
  readonly unchanged: Expect;
}

export function findRole(state: Points, name: string): Found<Role> | undefined {
  const { value, unchanged } = observe(state, roleKey(name));
  return value === undefined ? undefined : { role: parseRole(value), unchanged };
}

export function findStaticRole(state: Points, name: string): Found<StaticRole> | undefined {
  const { value, unchanged } = observe(state, staticRoleKey(name));
  return value === undefined ? undefined : { role: parseStaticRole(value), unchanged };
}

/** Returns the role for a credential request, or throws `invalid-input` with Vault's message. */
export function requireKnown<R>(found: Found<R> | undefined, name: string): Found<R> {
  if (found !== undefined) return found;
  throw new LockstepError('invalid-input', `unknown role: ${name}`);
}

/** Returns the role, or throws `not-found` with an empty message, as Vault does. */
export function requireThere<R>(found: Found<R> | undefined): Found<R> {
  if (found !== undefined) return found;
  throw new LockstepError('not-found', '');
}

/** Throws `invalid-input` if the name is taken. A dynamic and a static role cannot share a name. */
export function requireOtherName(taken: Found<unknown> | undefined): void {
  if (taken !== undefined) throw new LockstepError('invalid-input', 'Role and Static Role names must be unique');
}
