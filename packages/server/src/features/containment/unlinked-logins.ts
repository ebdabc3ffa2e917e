import type { Containment } from '@lockstep/auth/token/facts.generated';
import { NamespaceId } from '@lockstep/contract/ids';
import { derivePrincipal } from '@lockstep/contract/provenance';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import { readStoredCaller, readStoredUse } from '../../apply/inventory/records.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, type Scope } from '../../request/scope.ts';
import { createUseKeyLister, getUsesState, iterateCallers } from '../inventory/uses/read-uses.ts';
import { findItemMount, type ItemMount } from './items.ts';

interface UnlinkedLogin {
  readonly caller: UseCaller;
  /** The ID of the caller's top-level namespace. */
  readonly tenant: string;
  /** Undefined if the namespace has been deleted. */
  readonly scope: Scope | undefined;
  /** Undefined if the auth mount has been disabled. */
  readonly mount: ItemMount | undefined;
}

/**
 * Yields the callers of all namespaces that have logged in as another entity, and have a use in the principal's lifetime.
 * Ends with `unknown` if it has examined `limit` callers.
 */
export async function* scanUnlinkedLogins(
  runtime: StateReader,
  { principals, createdMs }: Containment,
  limit = Infinity,
): AsyncGenerator<UnlinkedLogin | 'unknown'> {
  const [state, listUseKeys] = [getUsesState(runtime), createUseKeyLister(runtime)];
  const fromMs = createdMs - runtime.time.offsetMs;
  const isRecent = (key: string): boolean => (readStoredUse(state, key)?.lastMs ?? 0) + useResolutionMs > fromMs;
  let count = 0;
  for await (const caller of iterateCallers(runtime)) {
    if (++count > limit) return yield 'unknown';
    const [namespace, { id, loginMount, entityId }] = [NamespaceId(caller.namespace), caller];
    if (loginMount === '' || principals.includes(derivePrincipal(namespace, 'entity', entityId))) continue;
    if (!(await listUseKeys(caller)).some(isRecent)) continue;
    const tenant = readStoredCaller(state, id)?.tenant ?? '';
    yield { caller, tenant, scope: findScope(runtime, namespace), mount: findItemMount(runtime, loginMount) };
  }
}
