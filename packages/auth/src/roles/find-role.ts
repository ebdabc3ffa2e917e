import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import type { Codec } from '@lockstep/contract/wire';
import { roleStorageKey, rolePrefix } from './role-name.ts';
import { scanKeys } from '@lockstep/contract/scan-keys';

export interface RoleReader<R> {
  /** Looks up a role by name, ignoring case. */
  readonly find: (state: ReadableState, name: string) => R | undefined;
  readonly findByKey: (state: ReadableState, key: string) => R | undefined;
  /** Like `find`, but throws `not-found` with an empty message if the role does not exist, as Vault does. */
  readonly require: (state: ReadableState, name: string) => R;
  readonly search: (state: ReadableState, matches: (role: R) => boolean) => Promise<R | undefined>;
  /** Returns a clause that names the API `field` if the roles differ in `setting`. */
  readonly explainDifference: (state: ReadableState, setting: keyof R, field: string) => Promise<string | undefined>;
}

/** Creates lookup functions for an auth method's roles, which are stored with `codec`. */
export function createRoleReader<R extends object & { readonly name: string }>(codec: Codec<R>): RoleReader<R> {
  const decode = memoizeParser((bytes) => codec.decode(bytes));
  const findByKey: RoleReader<R>['findByKey'] = (state, key) => {
    const value = state.get(key);
    return value === undefined ? undefined : decode(value);
  };
  const find: RoleReader<R>['find'] = (state, name) => findByKey(state, roleStorageKey(name));
  const search: RoleReader<R>['search'] = async (state, matches) => {
    for await (const key of scanKeys(state, rolePrefix)) {
      const role = findByKey(state, key);
      if (role !== undefined && matches(role)) return role;
    }
    return undefined;
  };
  return {
    search,
    explainDifference: async (state, setting, field) => {
      const values = new Set<unknown>();
      return (await search(state, (role) => values.add(role[setting]).size > 1)) && `its roles differ in ${field}`;
    },
    findByKey,
    find,
    require: (state, name) => {
      const found = find(state, name);
      if (found === undefined) throw new LockstepError('not-found', '');
      return found;
    },
  };
}
