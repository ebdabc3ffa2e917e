// A login gets another entity when its alias is moved or deleted, or when its role ID changes. The identity store then no
// longer relates the two, but the recorded logins do. See "Other entities" in docs/design/containment.md.
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { serviceRolePrefix } from '@lockstep/service/names';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { iterateUsesOfPath, type Use } from '../inventory/uses/read-uses.ts';
import type { CredentialTally } from './credential-tally.ts';
import { findItemMount, listLogins } from './items.ts';
import { createEntityItem } from './other-entities.ts';
import { getStore } from './store.ts';
import { deriveLoginPrincipal, deriveSecretIdPrincipal, stampSecretIdAccessor } from '@lockstep/auth/token/links';

/** Yields the ID of each entity as which a contained secret ID may have logged in. */
export async function* scanSecretIdEntities(
  runtime: StateReader,
  { containment, scope }: CredentialTally,
): AsyncGenerator<string> {
  if (containment.kind !== 'secret-id') return;
  const accessor = containment.name.slice(containment.name.lastIndexOf('/') + 1);
  // A merged login records no accessor, and neither does a secret ID's last use.
  for await (const { caller, credentialAccessor } of iterateLogins(runtime, scope, 'approle'))
    if ((credentialAccessor || stampSecretIdAccessor(accessor, caller.login)) === accessor) yield caller.entityId;
}

/** Yields an item for each other entity that a contained entity's AppRole has had. */
export async function* scanFormerEntities(
  runtime: StateReader,
  { containment, scope }: CredentialTally,
  entityIds: ReadonlySet<string>,
): AsyncGenerator<ContainmentItem> {
  const roles = listLogins(runtime, scope, containment).filter(({ mount }) => mount.engine.kind === 'approle');
  for await (const use of roles.length === 0 ? [] : iterateLogins(runtime, scope, 'approle')) {
    const { entityId, login, role } = use.caller;
    if (entityIds.has(entityId) || containment.principals.includes(login)) continue;
    if (roles.some(({ mount, name }) => mount.id === use.mount && name === role))
      yield createEntityItem(runtime, use, containment);
  }
}

/**
 * From the third certificate without a name in a chain, each login drops its predecessor's entity. If the holder of a contained
 * credential may have such an entity, returns the ID of the last entity that its successors keep.
 */
export async function findUnnamedPredecessor(
  runtime: StateReader,
  { containment: { entityId }, scope }: CredentialTally,
): Promise<string | undefined> {
  for await (const { caller, subject } of iterateLogins(runtime, scope, 'cert'))
    if (caller.entityId === entityId && subject === '' && caller.linkedEntities.length >= 2)
      return caller.linkedEntities.at(-1)?.entityId;
  return undefined;
}

/** Returns a problem if the credential of a contained entity's login could now log in as another entity. */
export function explainUnblockedLogin(
  runtime: StateReader,
  { containment, scope, ending }: CredentialTally,
  { caller: { login, loginMount, role }, credentialAccessor: accessor, isMerged }: Use,
): string | undefined {
  const mount = findItemMount(runtime, loginMount);
  if (mount === undefined || login === '' || role.toLowerCase().startsWith(serviceRolePrefix)) return undefined;
  const { hasAccessor, findRoleAlias, findLogin } = mount.engine.inventory ?? {};
  const advice = 'no longer belongs to this entity, and is not blocked. Contain it, and repeat this containment.';
  const isBlocked = (principal: string): boolean =>
    containment.principals.includes(principal) ||
    readBlocks(getStore(runtime), principal).some(({ releasedMs }) => releasedMs === 0);
  if (hasAccessor === undefined)
    return isBlocked(login) ? undefined : `A login name of ${mount.path} (${role}) ${advice}`;
  if (accessor === '') {
    const state = getScanState(runtime, mount.id);
    const roleId = findRoleAlias?.(state, role);
    const record = readMountTable(getRoutingState(runtime, scope.mounts)).byId.get(mount.id);
    if (roleId === undefined || record === undefined || isBlocked(login)) return undefined;
    const isSame = deriveLoginPrincipal({ namespace: scope.id, accessor: record.accessor }, roleId) === login;
    // A merged login can have used any secret ID.
    const works = isMerged || (isSame && findLogin?.(state, roleId)?.needsReplacement === true);
    return works ? `A login name of ${mount.path} (${role}) ${advice}` : undefined;
  }
  // The entity's own secret IDs are gone by the last scan, unless they had ended already.
  const remains =
    ending.counts.secret_ids === 0 &&
    hasAccessor(getScanState(runtime, mount.id), role, accessor) &&
    !isBlocked(deriveSecretIdPrincipal({ namespace: scope.id, id: mount.id }, accessor)) &&
    !listLogins(runtime, scope, containment).some((one) => one.mount.id === mount.id && one.name === role);
  return remains ? `The secret ID with the accessor ${accessor} ${advice}` : undefined;
}

async function* iterateLogins(runtime: StateReader, scope: Scope, method: string): AsyncGenerator<Use> {
  for (const { kind, path } of readMountTable(getRoutingState(runtime, scope.mounts)).mounts)
    for await (const use of kind === method ? iterateUsesOfPath(runtime, scope, `${path}login`) : [])
      if (use.capability === 'login') yield use;
}
