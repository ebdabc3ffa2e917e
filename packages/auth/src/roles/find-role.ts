import { type Expectation, observe } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import type { Codec } from '@lockstep/contract/wire';
import { roleKey } from './role-name.ts';

/** A role with the expectation that it is still the same when the decision is applied. */
export interface FoundRole<R> {
  readonly role: R;
  readonly unchanged: Expectation;
}

export interface RoleReader<R> {
  /** Ignores the case of the name. */
  readonly find: (state: ReadableState, name: string) => FoundRole<R> | undefined;
  readonly findByKey: (state: ReadableState, key: string) => FoundRole<R> | undefined;
  /** Like `find`, but throws `not-found` without a word, as Vault answers reads. */
  readonly require: (state: ReadableState, name: string) => FoundRole<R>;
}

/** Creates lookup functions for an auth method's roles, which are stored with `codec`. */
export function createRoleReader<R extends object & { readonly name: string }>(codec: Codec<R>): RoleReader<R> {
  const decode = memoizeParser((bytes) => codec.decode(bytes));
  const findByKey: RoleReader<R>['findByKey'] = (state, key) => {
    const { value, unchanged } = observe(state, key);
    return value === undefined ? undefined : { role: decode(value), unchanged };
  };
  const find: RoleReader<R>['find'] = (state, name) => findByKey(state, roleKey(name));
  return {
    findByKey,
    find,
    require: (state, name) => {
      const found = find(state, name);
      if (found === undefined) throw new LockstepError('not-found', '');
      return found;
    },
  };
}
