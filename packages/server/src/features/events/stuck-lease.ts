import { readLease } from '@lockstep/engine-system/leases/read-leases';
import type { FactRecord } from '../../apply/transaction.ts';
import type { Host } from '../../request/host.ts';
import { findMountedEngine } from '../../request/resolve-mount.ts';
import { buildEventFacts } from '../../apply/event-facts.ts';
import { stuckLeaseFailureThreshold } from './limits.ts';
import { rootScope } from '../../request/scope.ts';

/**
 * Builds the `lease/stuck` event, once per lease. It omits the revocation error, because reading that requires sudo.
 */
export function buildStuckLeaseEventFacts(host: Host, id: string, attempts: number): readonly FactRecord[] {
  const lease = attempts === stuckLeaseFailureThreshold ? readLease(host.state(rootScope.mounts.lease), id) : undefined;
  if (lease === undefined) return [];
  // Publish no event if the lease's mount was removed. Such leases are deliberately revoked several times, so repeated
  // attempts do not indicate a failure.
  if (findMountedEngine(host.state(rootScope.mounts.system), lease.mount)?.leftMs !== undefined) return [];
  const event = { type: 'lease/stuck', path: `leases/lookup/${id}`, metadata: { lease_id: id, modified: 'false' } };
  return buildEventFacts({ path: 'sys/', accessor: '' }, [event], host.factVersion);
}
