import { getMountNamespace, rootNamespace } from '@lockstep/contract/ids';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findTenantId } from '../../../request/scope.ts';

/**
 * Returns the top-level namespace that contains a mount, or undefined for the root namespace. Jobs are shared at that
 * level, so that a tenant cannot get more slots by creating child namespaces.
 */
export function findTenant(runtime: Pick<StateReader, 'state'>, mount: string): string | undefined {
  const namespace = getMountNamespace(mount);
  return namespace === rootNamespace ? undefined : findTenantId(runtime, namespace);
}
