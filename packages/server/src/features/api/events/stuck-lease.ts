import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { MountId, getMountNamespace } from '@lockstep/contract/ids';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findMountedEngine } from '../../../request/routing/resolve-mount.ts';
import { buildEventFacts } from '../../../apply/event-facts.ts';

/**
 * Number of failed revocation attempts after which a `lease/stuck` event is published. A single transient failure
 * should not raise an alert.
 */
const stuckLeaseFailureThreshold = 3;

/**
 * Builds the `lease/stuck` event, once per lease. It omits the revocation error, because reading that requires sudo.
 */
export function buildStuckLeaseEventFacts(
  runtime: StateReader,
  mount: MountId,
  id: string,
  attempts: number,
): readonly FactRecord[] {
  const lease = attempts === stuckLeaseFailureThreshold ? readLease(runtime.state(mount), id) : undefined;
  if (lease === undefined) return [];
  // Publish no event if the lease's mount was removed. Such leases are deliberately revoked several times, so repeated
  // attempts do not indicate a failure.
  if (findMountedEngine(runtime.state(getSiblingMounts(mount).system), lease.mount)?.leftMs !== undefined) return [];
  const event = { type: 'lease/stuck', path: `leases/lookup/${id}`, metadata: { lease_id: id, modified: 'false' } };
  return buildEventFacts(
    { path: 'sys/', accessor: '', namespace: getMountNamespace(mount) },
    [event],
    runtime.factVersion,
  );
}
