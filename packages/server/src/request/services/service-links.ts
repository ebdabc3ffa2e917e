// The links by which a deletion or move ends a service's credentials.
//
// Deleting a service, or changing its place, retires it. While a host group remains, only the removed groups are
// retired. The block refuses the earlier tokens and SVIDs, even if the name is used again, and after a restore, a
// rewind or a failback.
import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import type { Block } from '@lockstep/auth/token/facts.generated';
import type { NamespaceId } from '@lockstep/contract/ids';
import { createLink, derivePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import type { ServiceDelivery } from '@lockstep/reports/service-reports';
import { getHostGroupRoleName, getServiceIdPath, namePattern } from '@lockstep/service/names';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readServiceRecord } from '../../apply/services/records.ts';
import type { PermissionSource } from '../authorize/authenticate.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { findPlaceLoss, OwnerDenialError } from '../service-grants.ts';
import { type AccessGrantReader, hasEndedAccessGrant } from '../access-grants/access-grants.ts';

/** Time for which a deleted service's SPIFFE ID logs in to no other role. */
const nameReservationMs = 25 * 3_600_000;

type Reader = Pick<StateReader, 'state'>;

/**
 * Returns the principal that a service's deletion or move retires, or with `group`, the removal of that host group.
 * The name of every other login has a slash.
 */
export const deriveServicePrincipal = (namespace: NamespaceId, name: string, group?: string): string =>
  derivePrincipal(namespace, 'login', group === undefined ? name : `${name}@${group}`);

export function findServiceRetirement(
  runtime: Reader,
  namespace: NamespaceId,
  name: string,
  group?: string,
): Block | undefined {
  return findRetirement(runtime.state(clusterMounts.token), deriveServicePrincipal(namespace, name, group));
}

/** Reports whether a service was deleted or moved within `nameReservationMs`. */
export function isNameReserved(runtime: Reader, namespace: NamespaceId, name: string, logTimeMs: number): boolean {
  const block = findServiceRetirement(runtime, namespace, name);
  return block !== undefined && logTimeMs < block.blockedMs + nameReservationMs;
}

/**
 * Returns a link to a service, or to the service in one host group. It has the earliest time that its block allows.
 * The current time could be later than a retirement that has not committed yet.
 */
export function createServiceLink(runtime: Reader, namespace: NamespaceId, name: string, group?: string): Link {
  const { releasedMs = 0 } = findServiceRetirement(runtime, namespace, name, group) ?? {};
  return createLink(deriveServicePrincipal(namespace, name, group), releasedMs);
}

/**
 * Returns the link to the service that has a SPIFFE ID. Any other ID has none.
 * The `role` of a host group adds its link.
 *
 * @throws {OwnerDenialError} If the service's owner no longer allows it in that place.
 */
export function listSpiffeIdLinks(
  runtime: PermissionSource,
  scope: Scope,
  spiffeId: string,
  role: string,
): readonly Link[] {
  const namespace = scope.id;
  const name = spiffeId.slice(spiffeId.lastIndexOf('/') + 1);
  if (!spiffeId.endsWith(getServiceIdPath(name)) || !namePattern.test(name)) return [];
  const service = readServiceRecord(runtime.state(scope.mounts.service), name);
  if (service === undefined) return [];
  const { spiffe }: ServiceDelivery = JSON.parse(service.deliveryJson);
  if (spiffe?.id !== spiffeId) return [];
  const prefix = getHostGroupRoleName('');
  const grouped = role.startsWith(prefix)
    ? [createServiceLink(runtime, namespace, name, role.slice(prefix.length))]
    : [];
  const grant = runtime.acls.services.find(runtime, scope, name);
  const reason = grant && findPlaceLoss(grant, grouped);
  if (reason !== undefined) throw new OwnerDenialError(reason);
  return [createServiceLink(runtime, namespace, name), ...grouped];
}

/** Reports whether a containment or retirement refuses a credential, or its access grant has ended. */
export function hasRefusedLink(runtime: AccessGrantReader, links: readonly Link[], nowMs: number): boolean {
  if (hasEndedAccessGrant(runtime, links, nowMs)) return true;
  return isBlocked(runtime.state(clusterMounts.token), () => links);
}
