// Finds the other entities as which a contained entity's credential has logged in. They are listed instead of blocked, because
// clients can share a subject. See "Other entities" in docs/design/containment.md.
import { readScan } from '@lockstep/auth/token/containment/records';
import type { Containment, ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { serviceRolePrefix } from '@lockstep/service/names';
import type { Gap, UseCaller } from '../../apply/inventory/facts.generated.ts';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getTenantId, isNamespaceLive, isWithin, type Scope } from '../../request/scope.ts';
import { scanScopes } from '../inventory/credentials.ts';
import { type FlushMembers, readEvidence } from '../inventory/uses/evidence.ts';
import { filterVisibleItems, findOperatorScope } from './authority.ts';
import { findExternalCredentialLogins } from './external-credentials.ts';
import {
  iterateCallers,
  iterateDeletedLogins,
  iterateDetachedLogins,
  iterateUsesOfPath,
  type Use,
} from '../inventory/uses/read-uses.ts';
import {
  createItem,
  explainOtherAliases,
  listLoginItems,
  listLogins,
  findItemMount,
  listSubjectMounts,
} from './items.ts';
import { otherEntitiesMax } from './limits.ts';
import { findEntityCreationMs, findContainmentScope, getStore, isSpared } from './store.ts';
import { findLateCopies } from './copied-secrets.ts';

/**
 * Searches the recorded logins of the operator's namespace and its descendants.
 *
 * @returns An item for each other entity, and the IDs of the mounts at which the principal has a recorded subject.
 */
export async function findOtherEntities(
  runtime: StateReader,
  home: Scope,
  containment: Containment,
): Promise<{ readonly items: readonly ContainmentItem[]; readonly tracedMounts: ReadonlySet<string> }> {
  const [subjects, tracedMounts] = [new Set<string>(), new Set<string>()];
  if (containment.kind !== 'entity' && containment.kind !== 'login') return { items: [], tracedMounts };
  const principals = new Set(containment.principals);
  const isContained = (namespace: string, entityId: string): boolean =>
    principals.has(derivePrincipal(NamespaceId(namespace), 'entity', entityId));
  const isOwn = (caller: UseCaller): boolean =>
    principals.has(caller.login) ||
    [caller.entityId, getLoginEntityId(caller)].some((id) => isContained(caller.namespace, id));
  for await (const { caller, subject, isMerged } of iterateLogins(runtime, home)) {
    if (!isOwn(caller) || (subject === '' && !isMerged)) continue;
    subjects.add(subject);
    tracedMounts.add(caller.loginMount);
  }
  if (subjects.size === 0) return { items: [], tracedMounts };
  const isOther = ({ caller, subject, isMerged }: Pick<Use, 'caller' | 'subject' | 'isMerged'>): boolean => {
    const isBlocked = caller.linkedEntities.some(
      (one) => !one.isHandedOver && isContained(one.namespace, one.entityId),
    );
    return isMerged || (subject !== '' && subjects.has(subject) && !isOwn(caller) && !isBlocked);
  };
  const top = findOperatorScope(runtime, home, containment);
  // The logins of other tenants must not change the items that the tenant sees.
  const [inside, outside] = [new Map<string, ContainmentItem>(), new Map<string, ContainmentItem>()];
  const add = (isInside: boolean, isMerged: boolean, create: (owner: Scope) => ContainmentItem): void => {
    const [items, owner] = isInside ? [inside, home] : [outside, top];
    const isUnknown = isMerged || items.size >= otherEntitiesMax;
    const item = isUnknown ? createUnknownLoginsItem(runtime, owner, containment) : create(owner);
    items.set(item.id, item);
  };
  for await (const scope of scanScopes(runtime, top))
    for await (const use of iterateLogins(runtime, scope))
      if (isOther(use)) add(isWithin(scope, home.id), use.isMerged, () => createEntityItem(runtime, use, containment));
  // Only the top-level ancestor of a deleted namespace is known.
  for await (const { tenant, ...use } of iterateDeletedLogins(runtime)) {
    const isInside = home.id === rootNamespace || tenant === getTenantId(home);
    if (isOther(use) && (isInside || top.id === rootNamespace))
      add(isInside, use.isMerged, (owner) => createDeletedItem(runtime, owner, containment, use.caller));
  }
  return { items: [...inside.values(), ...outside.values()], tracedMounts };
}

/** Returns an item for each entity that has logged in as a user or role that the principal wrote, according to `items`. */
export async function findRedefinedLogins(
  runtime: StateReader,
  containment: Containment,
  items: readonly ContainmentItem[],
): Promise<readonly ContainmentItem[]> {
  const found = new Map<string, ContainmentItem>();
  const changes = items.filter((item) => isLoginChange(runtime, containment, item));
  const isContained = ({ namespace, entityId }: Pick<UseCaller, 'namespace' | 'entityId'>): boolean =>
    containment.principals.includes(derivePrincipal(NamespaceId(namespace), 'entity', entityId));
  for (const [id, some] of Map.groupBy(changes, ({ mount }) => mount)) {
    const namespace = NamespaceId(some[0]?.namespace ?? '');
    const scope = isNamespaceLive(runtime, namespace) ? findScope(runtime, namespace) : undefined;
    if (scope === undefined) {
      const home = findContainmentScope(runtime, containment);
      if (home !== undefined)
        found.set(namespace, createDeletedItem(runtime, home, containment, { namespace, entityId: '*' }));
      continue;
    }
    const byRole = Map.groupBy(some, ({ path }) => path.toLowerCase().split('/')[path.startsWith('import/') ? 2 : 1]);
    for await (const use of iterateMountLogins(runtime, scope, id)) {
      const { caller, lastMs } = use;
      if (caller.entityId === '' || [caller, ...caller.linkedEntities].some(isContained)) continue;
      if (lastMs > 0 && lastMs + useResolutionMs + runtime.time.offsetMs <= containment.createdMs) continue;
      const createdMs = findEntityCreationMs(runtime, scope, caller.entityId);
      // A role's new clients do not count after its review.
      const written = byRole.get(caller.role.toLowerCase()) ?? [];
      if (written.every(({ dismissedMs }) => dismissedMs > 0 && dismissedMs < createdMs)) continue;
      const item =
        found.size >= otherEntitiesMax
          ? createUnknownLoginsItem(runtime, scope, containment)
          : { ...createEntityItem(runtime, use, containment), isCertain: false };
      found.set(item.id, item);
    }
  }
  return [...found.values()];
}

type Login = Pick<Use, 'scope' | 'caller' | 'lastMs'>;

/** The sweeper deletes the logins of a disabled mount, but keeps the callers that have other uses. Their `lastMs` is 0. */
async function* iterateMountLogins(runtime: StateReader, scope: Scope, id: string): AsyncGenerator<Login> {
  const mount = findItemMount(runtime, id);
  if (mount === undefined) {
    for await (const caller of iterateCallers(runtime, scope.id))
      if (caller.loginMount === id) yield { scope, caller, lastMs: 0 };
    return;
  }
  for await (const use of iterateUsesOfPath(runtime, scope, `${mount.path}login`))
    if (use.capability === 'login') yield use;
}

function isLoginChange(runtime: StateReader, containment: Containment, item: ContainmentItem): boolean {
  return (
    item.kind === 'change' && item.mountPath.startsWith('auth/') && !isSpared(runtime, containment, item.lastUsedMs)
  );
}

interface LateSearch {
  readonly stored: readonly ContainmentItem[];
  readonly flushMembers: FlushMembers;
}

/** Returns the items for the logins and copies after the last scan, and for the login credentials that have begun to work since. */
export async function findLateItems(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  search: LateSearch,
): Promise<readonly ContainmentItem[]> {
  const { stored, flushMembers } = search;
  if (stored.some((item) => isLoginChange(runtime, containment, item))) await runtime.withoutTracking(flushMembers);
  const home = containment.release === undefined ? findContainmentScope(runtime, containment) : undefined;
  const items = [
    ...(home === undefined ? [] : listLoginItems(runtime, home, containment)),
    ...(await findRedefinedLogins(runtime, containment, stored)),
    ...(await findLateCopies(runtime, stored, call.now)),
    ...(await findLateExternalLogins(runtime, containment, search)),
    ...(await findExternalCredentialLogins(runtime, containment, {
      items: stored,
      flushMembers: () => runtime.withoutTracking(flushMembers),
    })),
  ];
  const late = new Map(items.map((item) => [item.id, item]));
  for (const { id } of stored) late.delete(id);
  return filterVisibleItems(runtime, call, containment, [...late.values()]);
}

/** An external credential works until its own system has revoked it. */
async function findLateExternalLogins(
  runtime: Runtime,
  containment: Containment,
  { stored, flushMembers }: LateSearch,
): Promise<readonly ContainmentItem[]> {
  const scope = findContainmentScope(runtime, containment);
  if (scope === undefined || containment.release !== undefined) return [];
  const logins = stored.filter(
    ({ kind, mount }) => kind === 'login' && findItemMount(runtime, mount)?.engine.inventory?.findSubject !== undefined,
  );
  // The principal's own mount may have been disabled.
  if (logins.length === 0 && (await findOtherEntities(runtime, scope, containment)).tracedMounts.size === 0) return [];
  const flush = await runtime.withoutTracking(flushMembers);
  const readGaps = (one: Scope): readonly Gap[] => readEvidence(runtime, one, flush, { withDescendants: true }).gaps;
  const [gaps, top] = [readGaps(scope), findOperatorScope(runtime, scope, containment)];
  const { scannedMs, startedMs, problems } = readScan(getStore(runtime), containment.key);
  const revokedMs = Math.max(startedMs, ...logins.map(({ dismissedMs }) => dismissedMs));
  // The evidence reports the gaps that the scan has seen.
  const hasGap = gaps.some(
    ({ fromMs, toMs }) => fromMs <= revokedMs && (fromMs > startedMs || (toMs > scannedMs && problems.length === 0)),
  );
  const hasOuterGap = readGaps(top).some(
    ({ fromMs, toMs }) =>
      fromMs <= revokedMs &&
      toMs >= containment.createdMs - runtime.time.offsetMs &&
      !gaps.some((own) => own.fromMs <= fromMs && toMs <= own.toMs),
  );
  const unknown = [...(hasGap ? [scope] : []), ...(hasOuterGap ? [top] : [])];
  const { items } = await findOtherEntities(runtime, scope, containment);
  return [...items, ...unknown.map((one) => createUnknownLoginsItem(runtime, one, containment))];
}

/** Yields a problem for each login without a recorded subject whose credential may have another entity. */
export async function* explainUntracedLogins(
  runtime: StateReader,
  { scope, containment }: { readonly scope: Scope; readonly containment: Containment },
  tracedMounts: ReadonlySet<string>,
): AsyncGenerator<string> {
  for (const login of listLogins(runtime, scope, containment)) {
    const reason = tracedMounts.has(login.mount.id) ? undefined : await explainOtherAliases(runtime, login);
    if (reason !== undefined)
      yield `Its credential may also log in to ${login.mount.path} as another entity, which is not blocked: ${reason}. Find such logins in the audit log, and contain their entities.`;
  }
}

async function* iterateLogins(runtime: StateReader, scope: Scope): AsyncGenerator<Use> {
  for (const { path } of listSubjectMounts(runtime, scope.mounts))
    for await (const use of iterateUsesOfPath(runtime, scope, `${path}login`))
      if (use.capability === 'login') yield use;
  yield* iterateDetachedLogins(runtime, scope);
}

/** A service's token has the service's entity, and links that of its job or service account. */
function getLoginEntityId({ role, entityId, linkedEntities, namespace }: UseCaller): string {
  const last = linkedEntities.at(-1);
  const isService = role.toLowerCase().startsWith(serviceRolePrefix);
  return isService && last?.isHandedOver === false && last.namespace === namespace ? last.entityId : entityId;
}

export function createEntityItem(
  runtime: StateReader,
  { scope, caller, lastMs }: Login,
  { blockedMs, sparedUntilMs }: Containment,
): ContainmentItem {
  const name = getLoginEntityId(caller);
  const fields = { kind: 'entity', name, path: `identity/entity/id/${name}`, isCertain: true, lastUsedMs: lastMs };
  // The revision is the latest time that the entity's containment may spare. An offboarding sets no limit.
  const revision = sparedUntilMs === 0 ? '' : String(sparedUntilMs < blockedMs ? sparedUntilMs : Infinity);
  return createItem(runtime, { scope, mount: undefined }, { ...fields, blockedMs, revision });
}

/** Returns an item of `scope` for an entity of a deleted namespace, which cannot be contained. */
function createDeletedItem(
  runtime: StateReader,
  scope: Scope,
  { blockedMs }: Containment,
  { namespace, entityId }: Pick<UseCaller, 'namespace' | 'entityId'>,
): ContainmentItem {
  const path = `(deleted ${namespace})/identity/entity/id/${entityId}`;
  return createItem(runtime, { scope, mount: undefined }, { kind: 'entity', path, blockedMs });
}

function createUnknownLoginsItem(runtime: StateReader, scope: Scope, { blockedMs }: Containment): ContainmentItem {
  return createItem(runtime, { scope, mount: undefined }, { kind: 'entity', path: 'identity/entity/id/*', blockedMs });
}
