// A principal that has changed access can control any operator of that namespace and its descendants, and no list of those
// is complete. See "Dismissals" in docs/design/containment.md.
import { parseContainmentKey, readScan } from '@lockstep/auth/token/containment/records';
import type { Containment, ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { Runtime } from '../../request/runtime.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, isWithin } from '../../request/scope.ts';
import { filterVisibleItems, findCallerScope, findOperatorLevel } from './authority.ts';
import { checkScan } from './check-scan.ts';
import { listAcceptingNamespaces } from './external-credentials.ts';
import { outsideLoginProblem } from './item-finder.ts';
import { findEntityContainment } from './items.ts';
import { followedContainmentsMax } from './limits.ts';
import { mayGrantAccess, mayBeTrustedOutside, outsideTrustProblem } from './outside-logins.ts';
import { findContainmentScope, getStore, isSpared, listItems } from './store.ts';

/**
 * Returns the IDs of the namespaces in which a principal, or an entity to which its items lead, may have changed access.
 *
 * @param unstored - Further items of the containment.
 */
export async function findCompromisedNamespaces(
  runtime: Runtime,
  call: Call,
  first: Containment,
  unstored: readonly ContainmentItem[],
): Promise<ReadonlySet<string>> {
  const compromised = new Set<string>();
  const reached = new Map([[first.key, first]]);
  for (const [key, containment] of reached) {
    if (reached.size > followedContainmentsMax) return new Set([rootNamespace]);
    const add = (namespace: string, lastMs = 0): void => {
      if (!isSpared(runtime, containment, lastMs || containment.blockedMs))
        compromised.add(namespace).add(parseContainmentKey(key).namespace);
    };
    const { scannedMs, problems } = await checkScan(runtime, call, containment, readScan(getStore(runtime), key));
    if (scannedMs === 0 || problems.length > 0)
      add(problems.includes(outsideLoginProblem) ? rootNamespace : parseContainmentKey(key).namespace);
    const stored = filterVisibleItems(runtime, call, containment, await listItems(runtime, containment));
    await mapYielding(containment === first ? [...stored, ...unstored] : stored, (item) => {
      if (mayGrantAccess(runtime, item)) add(item.namespace, item.lastUsedMs);
      for (const id of listAcceptingNamespaces(runtime, item)) add(id, item.lastUsedMs);
      if (item.kind !== 'entity' || item.dismissedMs > 0) return;
      const next = findEntityContainment(runtime, item);
      // The scan has not checked which logins trusted the keys of a namespace outside the principal's.
      if (next === undefined) add(isOutside(runtime, containment, item) ? rootNamespace : item.namespace);
      else if (!reached.has(next.key)) reached.set(next.key, next);
    });
    if (problems.includes(outsideTrustProblem)) add(rootNamespace);
  }
  return (await mayBeTrustedOutside(runtime, call, compromised)) ? compromised.add(rootNamespace) : compromised;
}

function isOutside(runtime: StateReader, { key }: Containment, { namespace }: ContainmentItem): boolean {
  const scope = findScope(runtime, NamespaceId(namespace));
  return scope !== undefined && !isWithin(scope, NamespaceId(parseContainmentKey(key).namespace));
}

/** Returns the `operatorLevel` of the caller's dismissals and releases. A root token lies above the root namespace. */
export function findTrustLevel(runtime: StateReader, call: Call): number {
  const isRootToken = call.caller?.isRoot === true && findCallerScope(runtime, call).id === rootNamespace;
  return findOperatorLevel(runtime, call) + Number(isRootToken);
}

/** Reports whether a dismissal or release of a containment came from outside the compromised namespaces. */
export function isTrusted(
  runtime: StateReader,
  containment: Containment,
  { operatorLevel }: Pick<ContainmentItem, 'operatorLevel'>,
  compromised: ReadonlySet<string>,
): boolean {
  const home = findContainmentScope(runtime, containment);
  if (home === undefined) return false;
  return ![home.id, ...home.ancestors.toReversed()].slice(operatorLevel).some((id) => compromised.has(id));
}

/** @throws {LockstepError} `denied` if the principal may control the caller. */
export async function requireTrustedOperator(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  unstored: readonly ContainmentItem[],
): Promise<void> {
  const compromised = await findCompromisedNamespaces(runtime, call, containment, unstored);
  if (!isTrusted(runtime, containment, { operatorLevel: findTrustLevel(runtime, call) }, compromised))
    throw new LockstepError(
      'denied',
      'the principal or a listed entity may have changed who has access; contain the listed entities, and if this is still denied, use a root token or an operator of an ancestor namespace',
    );
}
