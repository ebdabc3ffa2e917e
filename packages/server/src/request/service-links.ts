// A service's credentials derive from whoever chose its place. See "Services" in docs/design/containment.md.
import { isBlocked, listRefusingBlocks } from '@lockstep/auth/token/containment/blocks';
import { readItem } from '@lockstep/auth/token/containment/records';
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import type { Block } from '@lockstep/auth/token/facts.generated';
import type { NamespaceId } from '@lockstep/contract/ids';
import { createLink, derivePrincipal, parsePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ServiceDelivery } from '@lockstep/contract/service-reports';
import { nameReservationMs } from '@lockstep/service/limits';
import { getHostGroupRoleName, getServiceIdPath, namePattern } from '@lockstep/service/names';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import type { ServiceRecord } from '../apply/services/facts.generated.ts';
import { readServiceRecord } from '../apply/services/records.ts';
import type { StateReader } from './runtime-interfaces.ts';
import { isWithinOwnerRecord } from './owner-records.ts';
import { findScope } from './scope.ts';
import { type AccessGrantReader, hasEndedAccessGrant } from './access-grants.ts';

type Reader = Pick<StateReader, 'state'>;

/** A place item's revision is the ID of an approved place, `suspendedPlace`, or empty after a confirmation, move or deletion. */
export const placeItemPrefix = 'place/';
export const suspendedPlace = '-';
export const getPlaceItemId = (id: NamespaceId, { name }: ServiceRecord): string => `${placeItemPrefix}${id}/${name}`;

/**
 * Returns the principal that a service's deletion or move retires, or with `group`, the removal of that host group. The name of
 * every other login has a slash.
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

/** Returns the links that a new credential of a service inherits. */
export function listServiceLinks(runtime: Reader, namespace: NamespaceId, service: ServiceRecord): readonly Link[] {
  return [...listPlaceLinks(runtime, namespace, service), createServiceLink(runtime, namespace, service.name)];
}

/**
 * Returns a link to a service, or to the service in one host group. It has the earliest time that its block allows. The current
 * time could be later than a retirement that has not committed yet.
 */
export function createServiceLink(runtime: Reader, namespace: NamespaceId, name: string, group?: string): Link {
  const { releasedMs = 0 } = findServiceRetirement(runtime, namespace, name, group) ?? {};
  return createLink(deriveServicePrincipal(namespace, name, group), releasedMs);
}

/**
 * Returns the links of whoever chose a service's place. Within an owner record, each is wrapped
 * in a link to the service. Nothing blocks those, but {@link resolveServiceLinks} unwraps them.
 */
function listPlaceLinks(runtime: Reader, namespace: NamespaceId, service: ServiceRecord): readonly Link[] {
  const { name, placeLinks } = service;
  if (placeLinks.length === 0 || !isApproved(runtime, namespace, service)) return placeLinks;
  return placeLinks.map(({ principal, timeMs }) => ({
    ...createLink(derivePrincipal(namespace, 'service', [name, getPlaceId(service), principal].join('@')), timeMs),
    isHandedOver: true,
  }));
}

/** Like {@link listServiceLinks}, for the service that has a SPIFFE ID. Any other ID has none. The `role` of a host group adds its link. */
export function listSpiffeIdLinks(
  runtime: Reader,
  namespace: NamespaceId,
  spiffeId: string,
  role: string,
): readonly Link[] {
  const name = spiffeId.slice(spiffeId.lastIndexOf('/') + 1);
  if (!spiffeId.endsWith(getServiceIdPath(name)) || !namePattern.test(name)) return [];
  const service = findService(runtime, namespace, name);
  if (service === undefined) return [];
  const { spiffe }: ServiceDelivery = JSON.parse(service.deliveryJson);
  if (spiffe?.id !== spiffeId) return [];
  const prefix = getHostGroupRoleName('');
  const grouped = role.startsWith(prefix)
    ? [createServiceLink(runtime, namespace, name, role.slice(prefix.length))]
    : [];
  return [...listServiceLinks(runtime, namespace, service), ...grouped];
}

/** Unwraps the links of each place that its service has left, or that no owner record covers and nobody has confirmed. */
export function resolveServiceLinks(runtime: Reader, links: readonly Link[]): readonly Link[] {
  return links.map((link) => {
    const wrapped = parseWrappedLink(link);
    return wrapped !== undefined && hasApprovalEnded(runtime, wrapped) ? wrapped.link : link;
  });
}

/** Reports whether a containment refuses a link that {@link resolveServiceLinks} would unwrap. */
export function hasSuspendedServiceLink(runtime: Reader, links: readonly Link[]): boolean {
  return links.some((link) => {
    const wrapped = parseWrappedLink(link);
    if (wrapped === undefined) return false;
    return isBlocked(runtime.state(clusterMounts.token), () => [wrapped.link]) && hasApprovalEnded(runtime, wrapped);
  });
}

/** Reports whether a containment or retirement refuses a credential, directly or through a service, or its access grant has ended. */
export function hasRefusedLink(runtime: AccessGrantReader, links: readonly Link[], nowMs: number): boolean {
  if (hasEndedAccessGrant(runtime, links, nowMs)) return true;
  return isBlocked(runtime.state(clusterMounts.token), () => links) || hasSuspendedServiceLink(runtime, links);
}

export function isSuspended(runtime: Reader, namespace: NamespaceId, service: ServiceRecord): boolean {
  const tokens = runtime.state(clusterMounts.token);
  // The first test is cheap, and almost always false.
  return (
    isBlocked(tokens, () => service.placeLinks) &&
    isBlocked(tokens, () => listServiceLinks(runtime, namespace, service))
  );
}

/** Returns the links of everyone who placed or changed a service. It awaits a confirmation while one is blocked. */
export function listAuthorLinks({ placeLinks, authorLinks }: ServiceRecord): readonly Link[] {
  return [...placeLinks, ...authorLinks];
}

function findService(runtime: Reader, namespace: NamespaceId, name: string): ServiceRecord | undefined {
  return readServiceRecord(runtime.state(getNamespaceMounts(namespace).service), name);
}

interface WrappedLink {
  readonly namespace: NamespaceId;
  readonly name: string;
  readonly placeId: string;
  readonly link: Link;
}

function parseWrappedLink(link: Link): WrappedLink | undefined {
  const parsed = link.isHandedOver ? parsePrincipal(link.principal, 'service') : undefined;
  if (parsed === undefined) return undefined;
  const [name = '', placeId = '', ...principal] = parsed.id.split('@');
  return { namespace: parsed.namespace, name, placeId, link: { ...link, principal: principal.join('@') } };
}

function hasApprovalEnded(runtime: Reader, { namespace, name, placeId, link }: WrappedLink): boolean {
  const service = findService(untrack(runtime), namespace, name);
  if (service === undefined || getPlaceId(service) !== placeId) return true;
  const isConfirmed = !service.placeLinks.some(({ principal }) => principal === link.principal);
  return !isConfirmed && !isApproved(runtime, namespace, service);
}

/** A suspension lasts until the place items record its end. Otherwise, no scan would follow a short approval. */
function isApproved(runtime: Reader, namespace: NamespaceId, service: ServiceRecord): boolean {
  if (!isCovered(runtime, namespace, service)) return false;
  const tokens = untrack(runtime).state(clusterMounts.token);
  const blocks = isBlocked(tokens, () => service.placeLinks) ? listRefusingBlocks(tokens, service.placeLinks) : [];
  return blocks.every(
    ({ key }) => readItem(tokens, key, getPlaceItemId(namespace, service))?.revision !== suspendedPlace,
  );
}

export function isCovered(
  runtime: Reader,
  namespace: NamespaceId,
  { definitionJson, loginMount }: ServiceRecord,
): boolean {
  const reader = untrack(runtime);
  const scope = findScope(reader, namespace);
  return (
    scope !== undefined && isWithinOwnerRecord(reader, scope, { definition: JSON.parse(definitionJson), loginMount })
  );
}

/** A move or a successor has another ID, and a confirmation keeps it. */
export const getPlaceId = ({ movedMs, createdMs }: ServiceRecord): string => (movedMs || createdMs).toString(36);

const untrack = (runtime: Reader): Reader => ({
  state: (mount) =>
    ignoreConflicts(runtime.state(mount), 'each use of a credential resolves its link to a service again'),
});
