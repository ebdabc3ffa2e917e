// A service's credentials derive from whoever chose its place. See "Services" in docs/design/containment.md.
import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import type { NamespaceId } from '@lockstep/contract/ids';
import { createLink, derivePrincipal, parsePrincipal, prependLinks } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ServiceDelivery } from '@lockstep/contract/service-reports';
import { getServiceIdPath, namePattern } from '@lockstep/service/names';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import type { ServiceRecord } from '../apply/services/facts.generated.ts';
import { readServiceRecord } from '../apply/services/records.ts';
import type { StateReader } from './host-interfaces.ts';
import { isWithinOwnerRecord } from './owner-records.ts';
import { findScope } from './scope.ts';

type Reader = Pick<StateReader, 'state'>;

/**
 * Returns the links that a new credential of a service inherits. Within an owner record, a link to the service replaces those of
 * its place. Nothing blocks that link, but {@link resolveServiceLinks} follows it.
 */
export function listServiceLinks(host: Reader, namespace: NamespaceId, service: ServiceRecord): readonly Link[] {
  const { name, placeLinks, definitionJson, loginMount } = service;
  const reader = untrack(host);
  const [scope, last] = [findScope(reader, namespace), placeLinks.at(-1)];
  if (scope === undefined || last === undefined) return placeLinks;
  if (!isWithinOwnerRecord(reader, scope, { definition: JSON.parse(definitionJson), loginMount })) return placeLinks;
  return [{ ...createLink(derivePrincipal(namespace, 'service', name), last.timeMs), isHandedOver: true }];
}

/** Like {@link listServiceLinks}, for the service that has a SPIFFE ID. Any other ID has none. */
export function listSpiffeIdLinks(host: Reader, namespace: NamespaceId, spiffeId: string): readonly Link[] {
  const name = spiffeId.slice(spiffeId.lastIndexOf('/') + 1);
  if (!spiffeId.endsWith(getServiceIdPath(name)) || !namePattern.test(name)) return [];
  const service = findService(host, namespace, name);
  if (service === undefined) return [];
  const { spiffe }: ServiceDelivery = JSON.parse(service.deliveryJson);
  return spiffe?.id === spiffeId ? listServiceLinks(host, namespace, service) : [];
}

/** Adds the links of each place that lay within an owner record when a credential was issued, and no longer does. */
export function resolveServiceLinks(host: Reader, links: readonly Link[]): readonly Link[] {
  const added = listLinkedServices(host, links).flatMap((one) => listServiceLinks(host, one.namespace, one.service));
  return prependLinks(added, links);
}

/** Reports whether a containment refuses a link that {@link resolveServiceLinks} would add. */
export function hasSuspendedServiceLink(host: Reader, links: readonly Link[]): boolean {
  return listLinkedServices(host, links).some(({ namespace, service }) => isSuspended(host, namespace, service));
}

export function isSuspended(host: Reader, namespace: NamespaceId, service: ServiceRecord): boolean {
  const tokens = host.state(clusterMounts.token);
  // The first test is cheap, and almost always false.
  return (
    isBlocked(tokens, () => service.placeLinks) && isBlocked(tokens, () => listServiceLinks(host, namespace, service))
  );
}

/** Returns the links of everyone who placed or changed a service. It awaits a confirmation while one is blocked. */
export function listAuthorLinks({ placeLinks, authorLinks }: ServiceRecord): readonly Link[] {
  return [...placeLinks, ...authorLinks];
}

function findService(host: Reader, namespace: NamespaceId, name: string): ServiceRecord | undefined {
  return readServiceRecord(host.state(getNamespaceMounts(namespace).service), name);
}

/** Omits a service whose place has been changed or confirmed since the link was added. */
function listLinkedServices(
  host: Reader,
  links: readonly Link[],
): readonly { readonly namespace: NamespaceId; readonly service: ServiceRecord }[] {
  return links.flatMap(({ principal, timeMs, isHandedOver }) => {
    const linked = isHandedOver ? parsePrincipal(principal, 'service') : undefined;
    if (linked === undefined) return [];
    const service = findService(untrack(host), linked.namespace, linked.id);
    return service?.placeLinks.at(-1)?.timeMs === timeMs ? { namespace: linked.namespace, service } : [];
  });
}

const untrack = (host: Reader): Reader => ({
  state: (mount) => ignoreConflicts(host.state(mount), 'each use of a credential resolves its link to a service again'),
});
