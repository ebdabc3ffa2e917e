// Each credential lists the principals from which it derives. docs/design/containment.md explains the model.
import { hash } from 'node:crypto';
import { getLogTimeMs } from './cluster-time.ts';
import { LockstepError } from './errors.ts';
import { decodeNamespaceId, encodeNamespaceId, type NamespaceId } from './ids.ts';
import type { Link } from './provenance.generated.ts';

/** Maximum links of a credential. It leaves room for a token with 16 ancestors after several logins. */
export const linksPerCredentialMax = 40;
/** The series of the CAs' links above a certificate that this cluster issued. A renewal drops the oldest of them. */
export const issuerSeries = 'ca';
/**
 * Maximum links including those of `issuerSeries`. They have extra room, because a client cannot shorten its CAs'
 * lists.
 */
export const linksWithIssuersMax = 80;
/**
 * Maximum links to earlier CAs that a renewed certificate passes on, so that rotations of its CA cannot fill its list.
 */
export const issuerLinksMax = 8;
/** Number of credentials of one series, in one chain, that get a principal of their own. */
const linksPerSeriesMax = 3;
/** The JWT claim for the result of `ClusterView.signProvenance`. */
export const provenanceClaim = 'lockstep_provenance';

const kindCodes = {
  entity: 'e',
  login: 'l',
  token: 't',
  'secret-id': 's',
  certificate: 'c',
  'access-grant': 'g',
  member: 'm',
} as const;
export type PrincipalKind = keyof typeof kindCodes;

/**
 * Returns the `Link.principal` for a name. Every name except that of an entity or an access grant is hashed, because
 * the peers of a workload can read the links of its SVID.
 */
export function derivePrincipal(namespace: NamespaceId, kind: PrincipalKind, name: string): string {
  const id = kind === 'entity' || kind === 'access-grant' ? name : hash('sha256', name, 'base64url').slice(0, 16);
  return `${encodeNamespaceId(namespace)}:${kindCodes[kind]}:${id}`;
}

/** Returns the namespace and the ID or hash of a principal, or undefined if it is of another kind. */
export function parsePrincipal(
  principal: string,
  kind: PrincipalKind,
): { readonly namespace: NamespaceId; readonly id: string } | undefined {
  const infix = `:${kindCodes[kind]}:`;
  const at = principal.indexOf(':');
  if (!principal.startsWith(infix, at)) return undefined;
  return { namespace: decodeNamespaceId(principal.slice(0, at)), id: principal.slice(at + infix.length) };
}

/**
 * @param timeMs - Log time; see `getLogTimeMs`.
 * @param series - Values that stay the same when the credential is replaced by a successor, such as its role.
 */
export function createLink(principal: string, timeMs: number, series?: readonly (string | number)[]): Link {
  const digest = series === undefined ? '' : hash('sha256', series.join('\n'), 'base64url').slice(0, 6);
  return { principal, timeMs, isHandedOver: false, series: digest };
}

/** Appends links. Each replaces an earlier link to the same principal. */
export function appendLinks(links: readonly Link[], added: readonly Link[]): readonly Link[] {
  return [...links.filter((link) => !added.some(({ principal }) => principal === link.principal)), ...added];
}

/**
 * Prepends the links of a second origin. A principal can then have two links, because a block may spare only one of
 * them.
 */
export function prependLinks(added: readonly Link[], links: readonly Link[]): readonly Link[] {
  const isNew = ({ principal, timeMs, isHandedOver }: Link): boolean =>
    !links.some((link) => link.principal === principal && link.timeMs === timeMs && link.isHandedOver === isHandedOver);
  return added.length === 0 ? links : [...added.filter(isNew), ...links];
}

/**
 * Appends a credential's link to itself. If its series is full, the credential shares the principal of its predecessor
 * instead. A client can therefore rotate its own credential for ever, and no link is dropped.
 */
export function appendOwnLink(links: readonly Link[], own: Link): readonly Link[] {
  return appendLinks(links, [{ ...own, principal: (findLastOfFullSeries(links, own) ?? own).principal }]);
}

/** Returns the last link with the namespace, kind and series of `link`, if `links` has no room for another one. */
export function findLastOfFullSeries(links: readonly Link[], link: Link): Link | undefined {
  const prefix = link.principal.slice(0, link.principal.lastIndexOf(':') + 1);
  const members = links.filter(({ series, principal }) => series === link.series && principal.startsWith(prefix));
  return link.series !== '' && members.length >= linksPerSeriesMax ? members.at(-1) : undefined;
}

/**
 * Returns the caller's links for a credential that outlives the caller's token, such as a secret ID.
 */
export function handOverLinks(
  call: Parameters<typeof getLogTimeMs>[0] & { readonly caller: { readonly provenance: readonly Link[] } | undefined },
): readonly Link[] {
  const timeMs = getLogTimeMs(call);
  return (call.caller?.provenance ?? []).map((link) =>
    link.isHandedOver ? link : { ...link, timeMs, isHandedOver: true },
  );
}

/** @throws {LockstepError} `failed-precondition` if there are too many links. Dropping one would hide an origin. */
export function requireLinksWithinLimit(links: readonly Link[]): void {
  const own = links.filter(({ series }) => series !== issuerSeries);
  if (own.length > linksPerCredentialMax || links.length > linksWithIssuersMax)
    throw new LockstepError(
      'failed-precondition',
      `a credential may derive from at most ${linksPerCredentialMax} principals, or ${linksWithIssuersMax} with those of its CAs; request it with a token of a new login`,
    );
}

/** The part of a credential to which its signed links are bound, so that a copy in another credential is ignored. */
export type ProvenanceBinding =
  /** A certificate's SubjectPublicKeyInfo, in DER. */
  | { readonly spki: Uint8Array }
  /** A JWT's claims. */
  | { readonly sub: string; readonly exp: number };
