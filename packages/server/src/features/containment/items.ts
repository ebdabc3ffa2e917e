import { hash } from 'node:crypto';
import { appRoles, findRoleByRoleId, readSalt } from '@lockstep/auth/approle/find-role';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { type Containment, type ContainmentItem, containmentItemCodec } from '@lockstep/auth/token/facts.generated';
import { users } from '@lockstep/auth/userpass/users';
import { MountId } from '@lockstep/contract/ids';
import { parsePrincipal } from '@lockstep/contract/provenance';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { findRevision, isReplaced } from './revisions.ts';
import { isUnconfirmed } from './services.ts';

/** A mount of the mount table, or the identity store. */
export interface ItemMount {
  readonly id: MountId;
  readonly path: string;
  readonly engine: string;
  readonly maxLeaseTtlSeconds: number;
}

export function findItemMount(runtime: StateReader, id: string): ItemMount | undefined {
  const mounts = getSiblingMounts(id);
  if (id === mounts.identity)
    return { id: MountId(id), path: 'identity/', engine: 'identity', maxLeaseTtlSeconds: systemLeaseTtlSeconds };
  const found = findMountById(getRoutingState(runtime, mounts), id);
  return found && { ...found.view, engine: found.kind };
}

/**
 * Creates an item with the current revision of its secret. `fields.path` is relative to `mount`, so that the item follows
 * a remount.
 */
export function createItem(
  runtime: StateReader,
  { scope, mount }: { readonly scope: Scope; readonly mount: ItemMount | undefined },
  fields: Pick<ContainmentItem, 'kind' | 'path' | 'blockedMs'> & Partial<ContainmentItem>,
): ContainmentItem {
  const { kind, path, name = '' } = fields;
  const subject = name === '' || kind === 'certificate' ? path : name;
  return {
    ...containmentItemCodec.initial,
    id: hash('sha256', JSON.stringify([scope.id, mount?.id, kind, subject])).slice(0, 16),
    namespace: scope.id,
    mount: mount?.id ?? '',
    mountPath: mount?.path ?? '',
    revision:
      mount === undefined || name === '' ? '' : findRevision(mount.engine, getScanState(runtime, mount.id), name),
    ...fields,
  };
}

/** Reports whether an item still needs attention. `stableMs` is the time without jumps that a wrong clock could explain. */
export function isItemOpen(runtime: StateReader, item: ContainmentItem, stableMs: number): boolean {
  if (item.kind === 'service') return isUnconfirmed(runtime, item);
  if (item.dismissedMs > 0) return false;
  if (item.validUntilMs > 0) return stableMs < item.validUntilMs;
  if (item.name === '') return true;
  const mount = findItemMount(runtime, item.mount);
  if (mount !== undefined) return !isReplaced(mount.engine, getScanState(runtime, mount.id), item);
  // A new mount at the same path may accept the same login credential.
  return (
    item.kind !== 'login' ||
    readMountTable(getRoutingState(runtime, getSiblingMounts(item.mount))).byPath.has(item.mountPath)
  );
}

/** The user or role with which a contained entity logs in to one mount. */
interface Login {
  readonly mount: ItemMount;
  readonly name: string;
  /** Relative to the mount. Undefined if another system manages the login. */
  readonly path: string | undefined;
}

export function listLogins(
  runtime: StateReader,
  scope: Scope,
  { principals }: Pick<Containment, 'principals'>,
): readonly Login[] {
  const identities = getScanState(runtime, scope.mounts.identity);
  const entity = readEntity(identities, parsePrincipal(principals[0] ?? '', 'entity')?.id ?? '');
  const { mounts } = readMountTable(getRoutingState(runtime, scope.mounts));
  return (entity?.aliasIds ?? []).flatMap((id): readonly Login[] => {
    const { name = '', mountAccessor } = readAlias(identities, id) ?? {};
    const mount = findItemMount(runtime, mounts.find(({ accessor }) => accessor === mountAccessor)?.id ?? '');
    if (mount === undefined) return [];
    const state = getScanState(runtime, mount.id);
    if (mount.engine === 'userpass') return [{ mount, name, path: `users/${name.toLowerCase()}` }];
    if (mount.engine !== 'approle') return [{ mount, name, path: undefined }];
    const salt = readSalt(state);
    const role = salt && findRoleByRoleId(state, { salt, roleId: name });
    return role === undefined ? [] : [{ mount, name: role.name, path: `role/${role.name}` }];
  });
}

/** Returns an item for each credential with which the entity could log in again after a release. */
export function listLoginItems(
  runtime: StateReader,
  scope: Scope,
  containment: Containment,
): readonly ContainmentItem[] {
  return listLogins(runtime, scope, containment).flatMap(({ mount, name, path = `login/${name}` }) => {
    const state = getScanState(runtime, mount.id);
    // The scan destroys the secret IDs.
    if (mount.engine === 'approle' && appRoles.find(state, name)?.needsSecretId === true) return [];
    if (mount.engine === 'userpass' && users.find(state, name) === undefined) return [];
    return [
      createItem(
        runtime,
        { scope, mount },
        { kind: 'login', path, name, isCertain: true, blockedMs: containment.blockedMs },
      ),
    ];
  });
}
