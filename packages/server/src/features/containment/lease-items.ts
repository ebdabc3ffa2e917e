// The leases that a scan cannot revoke: imported ones, and those that `revoke-force` has abandoned.
import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { stagedPrefix } from '@lockstep/contract/take-over';
import { abandonedLeasePrefix, getLeaseIdSuffix, leaseKey } from '@lockstep/engine-system/leases/keys';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import type { Scope } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';

type LeaseMount = { readonly id: MountId; readonly path: string };

const stagedLeasePrefix = `${stagedPrefix}leases/`;

/** Returns the fields of a lease's item, whose full path is the lease's ID. */
export function describeLease(
  scope: Scope,
  mount: LeaseMount | undefined,
  id: string,
): Pick<ContainmentItem, 'kind' | 'mount' | 'name' | 'path'> & { readonly scope: Scope } {
  const current = mount !== undefined && id.startsWith(mount.path) ? mount : { id: '', path: '' };
  return { scope, mount: current.id, kind: 'lease', name: id, path: id.slice(current.path.length) };
}

export async function* scanStagedLeaseIds(
  runtime: StateReader,
  scope: Scope,
  mount: LeaseMount,
): AsyncGenerator<string> {
  for await (const key of scanKeys(getScanState(runtime, mount.id), stagedLeasePrefix))
    yield mount.path + key.slice(stagedLeasePrefix.length) + getLeaseIdSuffix(scope.id);
}

/** Reports whether an imported lease has been revoked. Its mount must still exist. */
export function isLeaseRevoked(runtime: StateReader, { mount, namespace, name, path }: ContainmentItem): boolean {
  const leases = getScanState(runtime, getSiblingMounts(mount).lease);
  const staged = stagedLeasePrefix + path.slice(0, path.length - getLeaseIdSuffix(NamespaceId(namespace)).length);
  return (
    [leaseKey(name), abandonedLeasePrefix + name].every((key) => leases.get(key) === undefined) &&
    getScanState(runtime, MountId(mount)).get(staged) === undefined
  );
}
