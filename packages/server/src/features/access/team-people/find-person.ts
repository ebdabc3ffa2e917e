// Relates the names that a lead types to entities and external groups.
import type { Entity, Group } from '@lockstep/auth/identity/facts.generated';
import { findEntityByName, findGroupByName } from '@lockstep/auth/identity/read-identity';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import { listLoginsNamed } from '../users/login-names.ts';

/**
 * Lists the entities that a name can stand for: the one with that name, and those that log in with it.
 *
 * @param mounts - Selects the auth mounts whose logins count.
 */
export function listEntitiesNamed(
  runtime: StateReader,
  scope: Scope,
  name: string,
  mounts: { readonly only: string } | { readonly includes: (mount: string) => boolean },
): readonly Entity[] {
  const logins = listLoginsNamed(runtime, scope, name);
  if ('only' in mounts) {
    const only = mounts.only.replace(/^auth\//, '').replace(/\/$/, '');
    return logins.filter(({ mount }) => mount === only).map(({ entity }) => entity);
  }
  const named = findEntityByName(runtime.state(scope.mounts.identity), name);
  const all = [named ?? [], logins.filter(({ mount }) => mounts.includes(mount)).map(({ entity }) => entity)].flat();
  return [...new Map(all.map((entity) => [entity.id, entity])).values()];
}

/** @throws {LockstepError} `failed-precondition` if there are several. */
export function requireAtMostOne(name: string, entities: readonly Entity[]): Entity | undefined {
  if (entities.length <= 1) return entities[0];
  throw new LockstepError('failed-precondition', `several people have the name "${name}"`, {
    subcode: 'needs-auth-mount',
    hint: 'pass --auth-mount with the mount at which she logs in',
  });
}

/** @throws {LockstepError} `not-found` if no external group has the name. */
export function requireExternalGroup({ state }: Call, name: string): Group {
  const group = findGroupByName(state, name);
  if (group?.isExternal === true) return group;
  throw new LockstepError('not-found', `there is no external group "${name}"; an administrator creates those`);
}
