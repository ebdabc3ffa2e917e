import { containmentPrefix, scanPrefix } from '@lockstep/auth/token/containment/records';
import type { Containment } from '@lockstep/auth/token/facts.generated';
import { toLinkedEntities } from '@lockstep/auth/token/links';
import type { Call } from '@lockstep/contract/engine';
import { MountId } from '@lockstep/contract/ids';
import { createLink } from '@lockstep/contract/provenance';
import { lastImportKey } from '@lockstep/contract/take-over';
import { withoutWorkBudget } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Runtime } from '../../request/runtime.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { getScanState, scanScopes } from '../inventory/credentials.ts';
import { iterateCallers, iterateUsesOfCaller } from '../inventory/uses/read-uses.ts';
import { findUnnamedPredecessor, scanSecretIdEntities } from './changed-logins.ts';
import { CredentialTally } from './credential-tally.ts';
import { recordsPerSearchMax } from './limits.ts';
import { listAcls, listOwnPolicies } from './reach.ts';
import { findContainmentScope, getStore, listItems } from './store.ts';

/** Reports whether leases or certificates were imported that a further scan could list, after the log index `afterIndex`. */
export async function hasLaterImport(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  afterIndex = 0,
): Promise<boolean> {
  const { kind, key, release, isArchived } = containment;
  const home = kind === 'token' || isArchived ? undefined : findContainmentScope(runtime, containment);
  if (home === undefined) return false;
  // A scan follows each write of the record, except its release.
  const scannedIndex = getStore(runtime).version((release === undefined ? containmentPrefix : scanPrefix) + key);
  const hasImport = ({ id }: { readonly id: string }): boolean =>
    getScanState(runtime, MountId(id)).version(lastImportKey) > Math.max(scannedIndex, afterIndex);
  const descendants: Scope[] = [];
  for await (const scope of scanScopes(runtime, home)) {
    if (!readMountTable(getRoutingState(runtime, scope.mounts)).mounts.some(hasImport)) continue;
    if (scope.id === home.id) return true;
    descendants.push(scope);
  }
  if (descendants.length === 0) return false;
  // The search yields, and has a limit of its own.
  return await withoutWorkBudget(() => mayReach(runtime, call, new CredentialTally(containment, home), descendants));
}

/** Reports whether the principal has used one of `scopes`, or may now use one. It counts every caller that a scan would. */
async function mayReach(
  runtime: Runtime,
  call: Call,
  tally: CredentialTally,
  scopes: readonly Scope[],
): Promise<boolean> {
  const { containment } = tally;
  // Only an entity leads to all callers.
  if (containment.entityId === '') return true;
  const namespaces = new Set<string>(scopes.map(({ id }) => id));
  // The uses of a service that the principal wrote have no link.
  const items = await listItems(runtime, containment);
  if (items.some(({ kind, namespace }) => kind !== 'entity' && namespaces.has(namespace))) return true;
  const linked = toLinkedEntities(containment.principals.map((principal) => createLink(principal, 0)));
  const entityIds = new Set([containment, ...linked].map(({ entityId }) => entityId));
  for await (const id of scanSecretIdEntities(runtime, tally)) entityIds.add(id);
  entityIds.add((await findUnnamedPredecessor(runtime, tally)) ?? containment.entityId);
  const holders = [...(await listOwnPolicies(runtime, call, tally, containment.entityId))];
  const principals = new Set(containment.principals);
  let count = 0;
  for await (const caller of iterateCallers(runtime)) {
    if (++count > recordsPerSearchMax) return true;
    const isLinked = [caller, ...caller.linkedEntities].some(({ entityId }) => entityIds.has(entityId));
    if (!isLinked && !principals.has(caller.login)) continue;
    holders.push(caller);
    for await (const { scope } of iterateUsesOfCaller(runtime, caller))
      if (namespaces.has(scope.id) || ++count > recordsPerSearchMax) return true;
  }
  if (scopes.length * holders.length > recordsPerSearchMax) return true;
  for (const scope of scopes)
    for (const acl of await listAcls(runtime, holders, scope)) if (acl?.grantsBelow('') === true) return true;
  return false;
}
