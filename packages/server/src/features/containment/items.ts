import { hash } from 'node:crypto';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { type Containment, type ContainmentItem, containmentItemCodec } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { parsePrincipal, derivePrincipal } from '@lockstep/contract/provenance';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { serviceAliasPrefix } from '@lockstep/service/names';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { isUnconfirmed } from './services.ts';
import { identity } from '@lockstep/auth/identity/engine';
import type { Engine } from '@lockstep/contract/engine';
import type { ManagedLogin } from '@lockstep/contract/inventory';
import { findEngine } from '../../apply/mount-engines.ts';
import { isLeaseRevoked } from './lease-items.ts';
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import { readContainment } from '@lockstep/auth/token/containment/records';
import { getStore } from './store.ts';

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
  // An application's session can outlast its ID token.
  if (item.kind === 'id-token') return true;
  if (item.validUntilMs > 0) return stableMs < item.validUntilMs;
  if (item.name === '') return true;
  if (item.kind === 'entity') return findEntityContainment(runtime, item) === undefined;
  const mount = findItemMount(runtime, item.mount);
  if (item.kind === 'lease') return item.isCertain || mount?.path !== item.mountPath || !isLeaseRevoked(runtime, item);
  if (mount !== undefined) return !isReplaced(runtime, mount, item);
  // A new mount at the same path may accept the same login credential, and any other mount an external one.
  return (
    item.kind !== 'login' ||
    (item.revision === '' && listSubjectMounts(runtime, getSiblingMounts(item.mount)).length > 0) ||
    readMountTable(getRoutingState(runtime, getSiblingMounts(item.mount))).byPath.has(item.mountPath)
  );
}

/** Returns a containment of an item's entity that was in force at or after the item's block, and spares no more. */
export function findEntityContainment(runtime: StateReader, item: ContainmentItem): Containment | undefined {
  return readBlocks(getStore(runtime), derivePrincipal(NamespaceId(item.namespace), 'entity', item.name))
    .filter(({ releasedMs }) => releasedMs === 0 || releasedMs > item.blockedMs)
    .filter(({ sparedUntilMs }) => sparedUntilMs <= Number(item.revision))
    .flatMap(({ key }) => readContainment(getStore(runtime), key) ?? [])
    .sort((a, b) => a.operatorLevel - b.operatorLevel)
    .at(-1);
}

/** Lists the auth mounts of a namespace whose logins record the subject of an external credential. */
export function listSubjectMounts(runtime: StateReader, mounts: Scope['mounts']): readonly ItemMount[] {
  return readMountTable(getRoutingState(runtime, mounts))
    .mounts.flatMap(({ id, path }) => (path.startsWith('auth/') ? (findItemMount(runtime, id) ?? []) : []))
    .filter(({ engine }) => engine.inventory?.findSubject !== undefined);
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
  // Only an entity's aliases lead to its users and roles, so this item needs a dismissal. A service has no credential.
  if (containment.kind === 'login' && containment.name.split('/')[1]?.startsWith(serviceAliasPrefix) !== true)
    return [createItem(runtime, { scope, mount: undefined }, { ...common, path: containment.name || 'login:*' })];
  // A rollback can forget a stolen credential, which would count as new when it is set again.
  const { rollback, time } = runtime;
  const mayHaveForgotten = rollback.index > 0 && rollback.timeMs + time.offsetMs >= containment.createdMs;
  const fields = mayHaveForgotten ? { ...common, revision: '' } : common;
  return listLogins(runtime, scope, containment)
    .filter(({ needsReplacement }) => needsReplacement)
    .map(({ mount, name, path = `login/${name}` }) => createItem(runtime, { scope, mount }, { ...fields, path, name }));
}

export function listItemMounts(runtime: StateReader, { mounts }: Scope): readonly ItemMount[] {
  const ids = [mounts.identity, ...readMountTable(getRoutingState(runtime, mounts)).mounts.map(({ id }) => id)];
  return ids.flatMap((id) => findItemMount(runtime, id) ?? []);
}

/** Combines two items with one ID. */
export function mergeItems(known: ContainmentItem, item: ContainmentItem): ContainmentItem {
  return {
    ...known,
    isCertain: known.isCertain || item.isCertain,
    lastUsedMs: Math.max(known.lastUsedMs, item.lastUsedMs),
    // An unknown revision or expiry overrides a known one.
    revision: item.revision && known.revision,
    validUntilMs: known.validUntilMs && item.validUntilMs && Math.max(known.validUntilMs, item.validUntilMs),
  };
}
