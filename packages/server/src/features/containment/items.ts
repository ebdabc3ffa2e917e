import { hash } from 'node:crypto';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { type Containment, type ContainmentItem, containmentItemCodec } from '@lockstep/auth/token/facts.generated';
import { MountId } from '@lockstep/contract/ids';
import { parsePrincipal } from '@lockstep/contract/provenance';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { isUnconfirmed } from './services.ts';
import { identity } from '@lockstep/auth/identity/engine';
import { rolePrefix } from '@lockstep/auth/roles/role-name';
import type { Engine } from '@lockstep/contract/engine';
import type { ManagedLogin } from '@lockstep/contract/inventory';
import { serviceAliasPrefix } from '@lockstep/service/names';
import { findEngine } from '../../apply/mount-engines.ts';
import { isLeaseRevoked } from './lease-items.ts';

/** A mount of the mount table, or the identity store. */
export interface ItemMount {
  readonly id: MountId;
  readonly path: string;
  readonly engine: Engine;
  readonly maxLeaseTtlSeconds: number;
}

/** The arguments of {@link createItem}, with the mount's ID. */
export type ItemDraft = Pick<ContainmentItem, 'kind' | 'path' | 'mount'> &
  Partial<ContainmentItem> & { readonly scope: Scope };

export function findItemMount(runtime: StateReader, id: string): ItemMount | undefined {
  const mounts = getSiblingMounts(id);
  if (id === mounts.identity)
    return { id: MountId(id), path: 'identity/', engine: identity, maxLeaseTtlSeconds: systemLeaseTtlSeconds };
  const found = findMountById(getRoutingState(runtime, mounts), id);
  const engine = found && findEngine(found);
  return found && engine && { ...found.view, engine };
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
    revision: mount === undefined || name === '' ? '' : findRevision(runtime, mount, name),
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
  if (item.kind === 'lease') return item.isCertain || mount?.path !== item.mountPath || !isLeaseRevoked(runtime, item);
  if (mount !== undefined) return !isReplaced(runtime, mount, item);
  // A new mount at the same path may accept the same login credential.
  return (
    item.kind !== 'login' ||
    readMountTable(getRoutingState(runtime, getSiblingMounts(item.mount))).byPath.has(item.mountPath)
  );
}

function findRevision(runtime: StateReader, { id, engine }: ItemMount, name: string): string {
  return engine.inventory?.findRevision?.(getScanState(runtime, id), name) ?? '';
}

function isReplaced(runtime: StateReader, mount: ItemMount, { name, revision }: ContainmentItem): boolean {
  if (revision === '') return false;
  const answer = mount.engine.inventory?.isReplaced?.(getScanState(runtime, mount.id), name, revision);
  return answer ?? !['', revision].includes(findRevision(runtime, mount, name));
}

/** The user or role with which a contained entity logs in to one mount. */
interface Login extends Omit<ManagedLogin, 'path'> {
  readonly mount: ItemMount;
  readonly alias: string;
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
    const { findLogin = () => ({ name, path: undefined, needsReplacement: true }) } = mount.engine.inventory ?? {};
    const login = findLogin(getScanState(runtime, mount.id), name);
    return login === undefined ? [] : [{ ...login, mount, alias: name }];
  });
}

/** Returns why a login's credential may have another alias, whose entity is not blocked, or undefined if it cannot. */
export async function explainOtherAliases(runtime: StateReader, { mount, alias }: Login): Promise<string | undefined> {
  const state = getScanState(runtime, mount.id);
  if (alias.startsWith(serviceAliasPrefix) && (await state.keys({ prefix: rolePrefix, limit: 2 })).length > 1)
    return "a service's job or pod has another alias in the other roles";
  const explain = mount.engine.inventory?.explainOtherAliases;
  return explain === undefined ? 'the auth method does not declare its aliases' : await explain(state, alias);
}

/** Returns an item for each credential with which the entity could log in again after a release. */
export function listLoginItems(
  runtime: StateReader,
  scope: Scope,
  containment: Containment,
): readonly ContainmentItem[] {
  const common = { kind: 'login', isCertain: true, blockedMs: containment.blockedMs };
  return listLogins(runtime, scope, containment)
    .filter(({ needsReplacement }) => needsReplacement)
    .map(({ mount, name, path = `login/${name}` }) => createItem(runtime, { scope, mount }, { ...common, path, name }));
}
