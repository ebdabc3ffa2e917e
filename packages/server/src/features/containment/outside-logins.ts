// Finds the logins that a principal may use without a link. See "Dismissals" in docs/design/containment.md.
import { readScan } from '@lockstep/auth/token/containment/records';
import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import type { Trust } from '@lockstep/contract/engine-edges';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { filterYielding } from '@lockstep/contract/work-budget';
import { getServicePath, serviceRolePrefix } from '@lockstep/service/names';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, isWithin, rootScope, type Scope } from '../../request/scope.ts';
import { scanScopes } from '../inventory/credentials.ts';
import { findGrant } from '../inventory/grants.ts';
import { acceptsSubordinates, isTrustedElsewhere } from '../inventory/graph/trust-edges.ts';
import { searchWithinLimits } from '../inventory/reports/chain-steps.ts';
import { createJobContext } from '../inventory/reports/run-report.ts';
import { readEvidence } from '../inventory/uses/evidence.ts';
import { iterateUsesBelow, iterateUsesOfMount } from '../inventory/uses/read-uses.ts';
import { hasAcceptingAncestor } from './external-credentials.ts';
import type { FoundItems, ItemSearch } from './item-finder.ts';
import { findItemMount, type ItemMount, listItemMounts } from './items.ts';
import { findEntityCreationMs, getStore, isSpared } from './store.ts';
import { scanUnlinkedLogins } from './unlinked-logins.ts';

export const outsideTrustProblem =
  "A login outside this namespace may trust one of its keys, and its uses are not listed. Ask the cluster's operators to check such logins.";

/** Reports whether an item can stand for a credential without a link. Even a transit signature can be one, as a JWT. */
export function mayGrantAccess(runtime: StateReader, { kind, mount, mountPath, path }: ContainmentItem): boolean {
  if (!['change', 'key', 'secret', 'imported-certificate'].includes(kind)) return false;
  // The logins of a service have links.
  if ([getServicePath(''), 'cubbyhole/'].some((prefix) => (mountPath + path).startsWith(prefix))) return false;
  return findItemMount(runtime, mount)?.engine.inventory?.secrets === undefined;
}

/**
 * Reports whether a login outside some namespaces and their descendants trusts one of their issuers, or the search is incomplete.
 *
 * @param presumed - The logins that count without a matching key. Those with `remote` keys cannot be compared, and a thief can change
 * the name of an issuer. `all` adds those with static keys.
 */
export async function mayBeTrustedOutside(
  runtime: Runtime,
  job: Pick<Call, 'now' | 'signal'>,
  namespaces: ReadonlySet<string>,
  presumed: 'none' | 'remote' | 'all' = 'remote',
): Promise<boolean> {
  if (namespaces.size === 0 || namespaces.has(rootNamespace)) return false;
  const context = createJobContext(runtime, job, rootScope);
  const isPresumed = ({ hasRemoteKeys = false, hasStaticKeys = false }: Trust): boolean =>
    (hasRemoteKeys && presumed !== 'none') || (hasStaticKeys && presumed === 'all');
  let isFound = false;
  const isComplete = await runtime.withoutTracking(() =>
    searchWithinLimits(context, async (count) => {
      for (const id of namespaces) {
        const scope = findScope(runtime, NamespaceId(id));
        if (scope === undefined || scope.ancestors.some((ancestor) => namespaces.has(ancestor))) continue;
        const mayBeCrossSigned = presumed !== 'none' && (await hasCaMount(runtime, scope));
        const counts = (trust: Trust): boolean => isPresumed(trust) || (mayBeCrossSigned && acceptsSubordinates(trust));
        isFound ||= await isTrustedElsewhere(context.graph, scope, count, counts);
      }
    }),
  );
  return isFound || !isComplete;
}

async function hasCaMount(runtime: Runtime, home: Scope): Promise<boolean> {
  for await (const scope of scanScopes(runtime, home))
    if (listItemMounts(runtime, scope).some(({ engine }) => ['pki', 'spiffe'].includes(engine.kind))) return true;
  return false;
}

/** Returns a problem if the principal may control an issuer that a login outside trusts. It stays, because the thief can end that trust. */
export async function explainOutsideTrust(search: ItemSearch, found: FoundItems): Promise<readonly string[]> {
  const { runtime, call, tally } = search;
  const { containment, scope } = tally;
  if (scope.id === rootNamespace) return [];
  if (readScan(getStore(runtime), containment.key).problems.includes(outsideTrustProblem)) return [outsideTrustProblem];
  const counts = (item: ContainmentItem): boolean =>
    (item.kind === 'entity' || mayGrantAccess(runtime, item)) &&
    !isSpared(runtime, containment, item.lastUsedMs || containment.blockedMs);
  const counted = await filterYielding(found.items, counts);
  if (found.problems.length === 0 && counted.length === 0) return [];
  // A listed entity outside the namespace has a containment of its own.
  const mayControlIssuer = counted.some(({ kind, namespace }) => {
    const home = kind === 'entity' ? findScope(runtime, NamespaceId(namespace)) : undefined;
    return home === undefined || isWithin(home, scope.id);
  });
  const mayHaveDeletedKeys =
    found.hasUsedDeletedMount ||
    (await hasDeletedKey(search)) ||
    (mayControlIssuer && (await hasDeletedNamespace(search)));
  const presumed = counted.some(({ kind }) => kind !== 'entity') ? 'remote' : 'none';
  const isTrusted =
    (found.hasUsedDeletedMount && hasAcceptingAncestor(runtime, scope)) ||
    (await mayBeTrustedOutside(runtime, call, new Set([scope.id]), mayHaveDeletedKeys ? 'all' : presumed)) ||
    ((mayControlIssuer || found.hasUsedDeletedMount) && (await mayHaveEndedTrust(search)));
  return isTrusted ? [outsideTrustProblem] : [];
}

/** Reports whether any caller may have deleted or overwritten a key, an issuer, a mount or a namespace during the principal's lifetime. */
async function hasDeletedKey({ runtime, tally, flush }: ItemSearch): Promise<boolean> {
  const fromMs = tally.containment.createdMs - runtime.time.offsetMs - useResolutionMs;
  if (readEvidence(runtime, tally.scope, flush).gaps.some(({ toMs }) => toMs > fromMs)) return true;
  for await (const scope of scanScopes(runtime, tally.scope))
    for await (const { mount: id = '', path, capability, isMerged, lastMs } of iterateUsesBelow(runtime, scope, '')) {
      if (lastMs <= fromMs) continue;
      const mayMatch = (prefix: string): boolean => path.startsWith(prefix) || (isMerged && prefix.startsWith(path));
      if (capability === 'delete' && ['sys/mounts/', 'sys/namespaces/', 'identity/oidc/key/'].some(mayMatch))
        return true;
      const mount = findItemMount(runtime, id);
      if (mount === undefined || !['pki', 'transit'].includes(mount.engine.kind)) continue;
      const relative = path.slice(mount.path.length);
      if (isMerged && !['read', 'list'].includes(capability) && /^(?:keys\/|$)/.test(relative)) return true;
      const pattern = capability === 'delete' ? /^(?:keys?|issuer|root)\b/ : /^restore\b|\/trim$/;
      if (pattern.test(relative)) return true;
    }
  return false;
}

/** Reports whether any namespace may have been deleted during the principal's lifetime. Its logins and keys can have been part of a chain. */
async function hasDeletedNamespace({ runtime, tally }: ItemSearch): Promise<boolean> {
  const fromMs = tally.containment.createdMs - runtime.time.offsetMs - useResolutionMs;
  for await (const scope of scanScopes(runtime, rootScope))
    for await (const { capability, lastMs } of iterateUsesBelow(runtime, scope, 'sys/namespaces/'))
      if (capability === 'delete' && lastMs > fromMs) return true;
  return false;
}

/** Reports whether a client has logged in outside the namespace during the principal's lifetime, with keys that may have changed since. */
async function mayHaveEndedTrust(search: ItemSearch): Promise<boolean> {
  const { runtime, tally, flush } = search;
  const fromMs = tally.containment.createdMs - runtime.time.offsetMs;
  if (readEvidence(runtime, rootScope, flush).gaps.some(({ toMs }) => toMs >= fromMs)) return true;
  const changesByMount = new Map<string, ReadonlyMap<string, number>>();
  const federationsMs = new Map<string, number>();
  // A login can name the keys of a deleted namespace by a URL or a federation, which then match no issuer.
  const hasLostIssuers = await hasDeletedNamespace(search);
  for await (const login of scanUnlinkedLogins(runtime, tally.containment)) {
    if (login === 'unknown') return true;
    const { caller, scope, mount } = login;
    if (scope === undefined || isWithin(scope, tally.scope.id)) continue;
    // The type and the keys of a disabled mount are unknown.
    if (mount === undefined) return true;
    if (mount.engine.inventory?.edges?.findTrust === undefined) continue;
    if (hasLostIssuers || (await isDeletedServiceRole(search, scope, mount, caller.role))) return true;
    const changes = changesByMount.get(mount.id) ?? (await findTrustChanges(search, scope, mount));
    changesByMount.set(mount.id, changes);
    const isSpiffe = mount.engine.kind === 'spiffe';
    if (isSpiffe && !federationsMs.has(scope.id))
      federationsMs.set(scope.id, await findFederationChangeMs(runtime, scope));
    const federationMs = isSpiffe ? (federationsMs.get(scope.id) ?? 0) : 0;
    const changedMs = Math.max(federationMs, changes.get('') ?? 0, changes.get(caller.role.toLowerCase()) ?? 0);
    if (changedMs > Math.max(fromMs, findEntityCreationMs(runtime, scope, caller.entityId))) return true;
  }
  return false;
}

/** Deleting or moving a service deletes its role without a recorded use of the auth mount. */
async function isDeletedServiceRole(
  { runtime, call }: ItemSearch,
  scope: Scope,
  mount: ItemMount,
  role: string,
): Promise<boolean> {
  if (!role.startsWith(serviceRolePrefix) || mount.engine.kind === 'cert') return false;
  return (await findGrant(runtime, scope, { job: call }, `${mount.path}role/${role}`)) === undefined;
}

/** Returns the latest time at which each role of an auth mount may have stopped trusting a key. The empty name stands for all roles. */
async function findTrustChanges(
  { runtime, call }: ItemSearch,
  scope: Scope,
  mount: ItemMount,
): Promise<ReadonlyMap<string, number>> {
  const changes = new Map<string, number>();
  for await (const { path, capability, isMerged, lastMs } of iterateUsesOfMount(runtime, scope, mount.id)) {
    if (!isChange(capability)) continue;
    const [folder, name = ''] = path
      .slice(mount.path.length)
      .toLowerCase()
      .replace(/^import\//, '')
      .split('/');
    // Only the roles of the cert method have keys of their own. An OIDC role may have accepted JWTs before.
    const isOidcRole =
      folder === 'role' && (await findGrant(runtime, scope, { job: call }, path))?.data['role_type'] === 'oidc';
    if (!isMerged && !isOidcRole && folder !== 'config' && folder !== 'certs' && capability !== 'delete') continue;
    const role = isMerged ? '' : name;
    changes.set(role, Math.max(changes.get(role) ?? 0, lastMs + useResolutionMs));
  }
  return changes;
}

/** Returns the latest time at which a namespace's federation may have changed, also by the deletion of its mount, or 0. */
async function findFederationChangeMs(runtime: StateReader, scope: Scope): Promise<number> {
  let changedMs = 0;
  for await (const { capability, lastMs } of iterateUsesBelow(runtime, scope, 'sys/mounts/'))
    if (capability === 'delete') changedMs = Math.max(changedMs, lastMs + useResolutionMs);
  // A merged use can have the mount's own path.
  for (const mount of listItemMounts(runtime, scope).filter(({ engine }) => engine.kind === 'spiffe'))
    for await (const { path, capability, lastMs } of iterateUsesOfMount(runtime, scope, mount.id))
      if (isChange(capability) && (path === mount.path || path.startsWith(`${mount.path}federation/`)))
        changedMs = Math.max(changedMs, lastMs + useResolutionMs);
  return changedMs;
}

const isChange = (capability: string): boolean => ['create', 'update', 'patch', 'delete'].includes(capability);
