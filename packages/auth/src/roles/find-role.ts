import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import type { Codec } from '@lockstep/contract/wire';
import { roleStorageKey } from './role-name.ts';

export interface RoleReader<R> {
  /** Looks up a role by name, ignoring case. */
  readonly find: (state: ReadableState, name: string) => R | undefined;
  readonly findByKey: (state: ReadableState, key: string) => R | undefined;
  /** Like `find`, but throws `not-found` with an empty message if the role does not exist, as Vault does. */
  readonly require: (state: ReadableState, name: string) => R;
}

/** Creates lookup functions for an auth method's roles, which are stored with `codec`. */
export function createRoleReader<R extends object & { readonly name: string }>(codec: Codec<R>): RoleReader<R> {
  const decode = memoizeParser((bytes) => codec.decode(bytes));
  const findByKey: RoleReader<R>['findByKey'] = (state, key) => {
    const value = state.get(key);
    return value === undefined ? undefined : decode(value);
  };
  const find: RoleReader<R>['find'] = (state, name) => findByKey(state, roleStorageKey(name));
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
