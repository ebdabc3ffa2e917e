// Relates the names with which people log in, at any auth mount, to their entities.
import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { findAliasByName, readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../../request/scope.ts';
import { isGeneratedEntityName } from '../../../request/authorize/holder-names.ts';

export interface NamedLogin {
  /** The auth mount's path, without `auth/` and the final slash. */
  readonly mount: string;
  readonly entity: Entity;
}

/** Lists the entities that log in with a name, by auth mount. */
export function listLoginsNamed(runtime: StateReader, scope: Scope, name: string): readonly NamedLogin[] {
  const state = runtime.state(scope.mounts.identity);
  return listNamingMounts(runtime, scope).flatMap(({ path, accessor }) => {
    const alias = findAliasByName(state, { mountAccessor: accessor, name, isGroupAlias: false });
    const entity = alias && readEntity(state, alias.ownerId);
    return entity === undefined ? [] : { mount: path.slice('auth/'.length, -1), entity };
  });
}

/** Returns an entity's name, or its login name if a login has created the entity. */
export function formatPersonName(runtime: StateReader, scope: Scope, entity: Entity): string {
  if (!isGeneratedEntityName(entity.name)) return entity.name;
  const accessors = listNamingMounts(runtime, scope).map(({ accessor }) => accessor);
  const aliases = entity.aliasIds.flatMap((id) => readAlias(runtime.state(scope.mounts.identity), id) ?? []);
  return aliases.find(({ mountAccessor }) => accessors.includes(mountAccessor))?.name ?? entity.name;
}

/** Omits AppRole, whose login name is the role ID, which can be a credential. */
function listNamingMounts(runtime: StateReader, scope: Scope) {
  const { mounts } = readMountTable(getRoutingState(runtime, scope.mounts));
  return mounts.filter((mount) => getMountClass(mount) === 'auth' && mount.kind !== 'approle');
}
