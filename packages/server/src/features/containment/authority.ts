import type { Containment, ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { LockstepError } from '@lockstep/contract/errors';
import type { Call } from '@lockstep/contract/engine';
import { NamespaceId } from '@lockstep/contract/ids';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getCallScope, isWithin, readScope, type Scope } from '../../request/scope.ts';
import { findContainmentScope } from './store.ts';

/**
 * Returns the namespace for which the caller acts: that of the call, or an ancestor. It can lie below the token's, because a
 * tenant's administrators can log in to the root namespace.
 */
export function findCallerScope(runtime: Pick<StateReader, 'state'>, call: Call): Scope {
  const id = call.caller?.operatorNamespace;
  return id === undefined ? getCallScope(call) : readScope(runtime, id);
}

/** Returns the namespace from which a containment of `home` was started. */
export function findOperatorScope(
  runtime: Pick<StateReader, 'state'>,
  home: Scope,
  { operatorLevel }: Containment,
): Scope {
  return readScope(runtime, home.ancestors[home.ancestors.length - operatorLevel] ?? home.id);
}

/** Omits the entities of other tenants, which an operator's containment can list. */
export function filterVisibleItems(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  containment: Containment,
  items: readonly ContainmentItem[],
): readonly ContainmentItem[] {
  if (compareAuthority(runtime, call, containment) >= 0) return items;
  const { id } = findCallerScope(runtime, call);
  return items.filter(({ kind, namespace }) => {
    if (kind !== 'entity') return true;
    const scope = findScope(runtime, NamespaceId(namespace));
    return scope !== undefined && isWithin(scope, id);
  });
}

/** Returns how many levels the caller's namespace lies above the one from which a containment was started. */
export function compareAuthority(runtime: Pick<StateReader, 'state'>, call: Call, containment: Containment): number {
  const depth = findContainmentScope(runtime, containment)?.ancestors.length ?? 0;
  return depth - containment.operatorLevel - findCallerScope(runtime, call).ancestors.length;
}

/** Returns the `Containment.operatorLevel` of the caller's containments. */
export function findOperatorLevel(runtime: Pick<StateReader, 'state'>, call: Call): number {
  return call.namespace.ancestors.length - findCallerScope(runtime, call).ancestors.length;
}

/** @throws {LockstepError} `denied` if the containment was started from an ancestor of the caller's namespace. */
export function requireAuthority(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  { operatorLevel }: Containment,
): void {
  if (findOperatorLevel(runtime, call) < operatorLevel)
    throw new LockstepError(
      'denied',
      'this containment was started from an ancestor namespace; ask an operator of that namespace',
    );
}
