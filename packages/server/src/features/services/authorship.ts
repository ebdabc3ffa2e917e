// Records who placed and changed a service. See "Services" in docs/design/containment.md.
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { appendLinks, handOverLinks } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { authorLinksMax, placeLinksMax } from '@lockstep/service/limits';
import { ServiceError } from '@lockstep/service/service-error';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { ServicePlace } from '@lockstep/contract/service-reports';
import type { ServiceRecord } from '../../apply/services/facts.generated.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { isNameReserved, isSuspended, listAuthorLinks } from '../../request/service-links.ts';
import { fail, type Finding, warn } from './diagnosis/step.ts';
import type { StoredService } from './read-services.ts';

export type Authorship = Pick<ServiceRecord, 'placeLinks' | 'authorLinks' | 'movedMs'>;

/**
 * Returns the authorship after a write. Only a new place replaces the place's links, so applying a thief's definition again
 * does not confirm it. While a host group remains, so do the links, and whoever adds a group adds hers.
 */
export function recordAuthor(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  before: StoredService | undefined,
  {
    name,
    definitionJson,
    hasMoved,
    place,
  }: Pick<ServiceRecord, 'name' | 'definitionJson'> & { readonly hasMoved: boolean; readonly place: ServicePlace },
): Authorship {
  const { placeLinks = [], authorLinks = [], movedMs = 0 } = before ?? {};
  if (before?.definitionJson === definitionJson) return { placeLinks, authorLinks, movedMs };
  const authors = appendAuthor(call, authorLinks);
  const [groups, oldGroups] = [listPlaceGroups(place), listPlaceGroups(before?.definition.runs_on)];
  if (groups.some((group) => oldGroups.includes(group))) {
    const links = groups.every((group) => oldGroups.includes(group)) ? placeLinks : appendAuthor(call, placeLinks);
    const rule = `was chosen by too many principals to add a group; first run lockstep service confirm ${name}`;
    if (links.length > placeLinksMax) throw new ServiceError(name, ['runs_on', 'hosts'], rule, 'failed-precondition');
    return { placeLinks: links, authorLinks: authors, movedMs: hasMoved ? call.now : movedMs };
  }
  if (before !== undefined && !hasMoved) return { placeLinks, authorLinks: authors, movedMs };
  const hadPlace = hasMoved || isNameReserved(runtime, call.namespace.id, name, getLogTimeMs(call));
  return { placeLinks: requirePlaceLinks(call, name), authorLinks: authors, movedMs: hadPlace ? call.now : 0 };
}

/**
 * Returns the authorship in which the caller replaces the contained authors, or undefined if there are none.
 * The caller also replaces those who chose the place, if their links leave her no room to add a host group.
 *
 * @throws {ServiceError} `denied` if the caller derives from one of them, as after a release.
 */
export function replaceContainedAuthors(call: Call, service: ServiceRecord): Authorship | undefined {
  const { name, placeLinks, authorLinks, movedMs } = service;
  const contained = listAuthorLinks(service).filter((link) => call.cluster.isContained([link]));
  const isFull = appendAuthor(call, placeLinks).length > placeLinksMax;
  if (contained.length === 0 && !isFull) return undefined;
  if (handOverLinks(call).some(({ principal }) => contained.some((link) => link.principal === principal)))
    throw new ServiceError(
      name,
      [],
      'was changed by a contained principal from which your token derives; ask someone else to confirm it',
      'denied',
    );
  return {
    placeLinks: isFull || call.cluster.isContained(placeLinks) ? requirePlaceLinks(call, name) : placeLinks,
    authorLinks: appendAuthor(
      call,
      authorLinks.filter((link) => !contained.includes(link)),
    ),
    movedMs,
  };
}

/** Says why a service awaits a confirmation, if it does. */
export function checkAuthors(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  service: ServiceRecord,
): Finding | undefined {
  if (!call.cluster.isContained(listAuthorLinks(service))) return undefined;
  const nextStep = `check the definition, and run lockstep service confirm ${service.name}, or delete the service`;
  return isSuspended(runtime, call.namespace.id, service)
    ? fail('the service is suspended, because a contained principal chose its place', nextStep)
    : warn('a contained principal has changed the service', nextStep);
}

/** Keeps each principal's latest link. Neither a newer link nor an uncontained author displaces a contained one. */
function appendAuthor(call: Call, links: readonly Link[]): readonly Link[] {
  const { contained = [], others = [] } = Object.groupBy(links, (link) =>
    call.cluster.isContained([link]) ? 'contained' : 'others',
  );
  const added = handOverLinks(call).map(
    (link) => others.find(({ principal, timeMs }) => principal === link.principal && timeMs > link.timeMs) ?? link,
  );
  return [...contained.slice(-authorLinksMax), ...appendLinks(others, added).slice(-authorLinksMax)];
}

function requirePlaceLinks(call: Call, name: string): readonly Link[] {
  const links = handOverLinks(call);
  if (links.length <= placeLinksMax) return links;
  const rule = `needs a token that derives from at most ${placeLinksMax} principals; use a token of a new login`;
  throw new ServiceError(name, ['runs_on'], rule, 'failed-precondition');
}
