import { type Expect, observe } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoise, type ReadableState } from '@lockstep/contract/state';
import type { Codec } from '@lockstep/contract/wire';
import { roleKey } from './role-name.ts';

/** A role with the expectation that it is still the same when the decision is applied. */
export interface FoundRole<R> {
  readonly role: R;
  readonly unchanged: Expect;
}

export interface Roles<R> {
  /** Ignores the case of the name. */
  readonly find: (state: ReadableState, name: string) => FoundRole<R> | undefined;
  readonly at: (state: ReadableState, key: string) => FoundRole<R> | undefined;
  /** Like `find`, but throws `not-found` without a word, as Vault answers reads. */
  readonly require: (state: ReadableState, name: string) => FoundRole<R>;
}

/** Creates lookup functions for an auth method's roles, which are stored with `codec`. */
export function rolesOf<R extends object & { readonly name: string }>(codec: Codec<R>): Roles<R> {
  const decode = memoise((bytes) => codec.decode(bytes));
  const at: Roles<R>['at'] = (state, key) => {
    const { value, unchanged } = observe(state, key);
    return value === undefined ? undefined : { role: decode(value), unchanged };
  };
  const find: Roles<R>['find'] = (state, name) => at(state, roleKey(name));
  return {
    at,
    find,
    require: (state, name) => {
      const found = find(state, name);
      if (found === undefined) throw new LockstepError('not-found', '');
      return found;
    },
  };
}
