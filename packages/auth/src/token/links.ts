import { hash } from 'node:crypto';
import type { LoginGrant, MountView } from '@lockstep/contract/engine';
import { decodeNamespaceId, type NamespaceId, type NodeId, rootNamespace } from '@lockstep/contract/ids';
import {
  appendLinks,
  appendOwnLink,
  createLink,
  derivePrincipal,
  findLastOfFullSeries,
  parsePrincipal,
} from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { lowercaseAliasName } from '../identity/keys.ts';
import type { IssuedToken } from './facts.generated.ts';

type LinkedToken = Pick<IssuedToken, 'links' | 'namespace' | 'entityId' | 'accessor' | 'id'>;

const entitylessMark = '.';

/** Returns a token's links. The last one is its own. One that stores none, such as a root token, has no parent. */
export function getTokenLinks(token: LinkedToken): readonly Link[] {
  if (token.links.length > 0) return token.links;
  const own = createLink(deriveTokenPrincipal(token), 0);
  if (token.entityId === '') return [own];
  return [createLink(derivePrincipal(decodeNamespaceId(token.namespace), 'entity', token.entityId), 0), own];
}

/** An entity from which a credential derives. The entity may have been deleted or merged since. */
export interface LinkedEntity {
  readonly entityId: string;
  readonly namespace: NamespaceId;
  /** True for whoever issued a secret ID, an orphan token or a certificate. False for a host that minted an SVID. */
  readonly isHandedOver: boolean;
}

/** Returns the entities from which a token derives, oldest first. The list includes the token's own entity. */
export function listLinkedEntities(token: LinkedToken): readonly LinkedEntity[] {
  return token.links.length === 0 && token.entityId === '' ? [] : toLinkedEntities(getTokenLinks(token));
}

/** Like {@link listLinkedEntities}, for the links of any credential. */
export function toLinkedEntities(links: readonly Link[]): readonly LinkedEntity[] {
  return links.flatMap(({ principal, isHandedOver }) => {
    const entity = parsePrincipal(principal, 'entity');
    return entity === undefined ? [] : [{ entityId: entity.id, namespace: entity.namespace, isHandedOver }];
  });
}

/** Returns a new token with `inherited` and its own link. `timeMs` is the log time. */
export function withLinks(token: IssuedToken, inherited: readonly Link[], timeMs: number): IssuedToken {
  const { loginMount, loginRole, role, policies, depth, entityId } = token;
  const series = loginMount === '' ? [depth, entityId, role || policies.join()] : [loginMount, loginRole];
  const own = createLink(deriveTokenPrincipal(token), timeMs, series);
  const mark = entityId === '' ? entitylessMark : '';
  return { ...token, links: appendOwnLink(inherited, { ...own, series: mark + own.series }) };
}

/** Returns the namespace and series of each link to a token without an entity. */
export function listEntitylessSeries(links: readonly Link[]): readonly string[] {
  return links.flatMap(({ principal, series }) =>
    series.startsWith(entitylessMark) ? principal.slice(0, principal.indexOf(':')) + series : [],
  );
}

/**
 * Returns the principals of the login names from which a host's enrollment derives. The last is the machine's own.
 * An invited host has none: its handover ends in the inviter's token, whereas an enrollment has no token.
 *
 * @param links - Those of the host's secret ID, or of the token of its login.
 */
export function listEnrollmentLogins(links: readonly Link[]): readonly string[] {
  const handedOver = links.filter(({ isHandedOver }) => isHandedOver).map(({ principal }) => principal);
  if (parsePrincipal(handedOver.at(-1) ?? '', 'token') !== undefined) return [];
  return handedOver.filter((principal) => parsePrincipal(principal, 'login') !== undefined);
}

/** Appends the links of a login's alias and entity. `timeMs` is the log time. */
export function appendIdentityLinks(
  links: readonly Link[],
  { mount, alias, entityId }: Pick<LoginGrant, 'alias'> & { readonly mount: MountView; readonly entityId: string },
  timeMs: number,
): readonly Link[] {
  const series = alias?.isEphemeral === true ? [mount.id] : undefined;
  const added = [
    ...(alias === undefined
      ? []
      : [createLink(deriveLoginPrincipal(mount, alias.name), alias.linkTimeMs ?? timeMs, series)]),
    ...(entityId === '' ? [] : [createLink(derivePrincipal(mount.namespace, 'entity', entityId), timeMs, series)]),
  ];
  // An ephemeral identity stands for one credential, whose own link remains.
  const replaced = added.map((link) => findLastOfFullSeries(links, link));
  return appendLinks(
    links.filter((link) => !replaced.includes(link)),
    added,
  );
}

/** Returns the principal of an alias. A SPIFFE ID is the same principal in every mount of its namespace. */
export function deriveLoginPrincipal(mount: Pick<MountView, 'namespace' | 'accessor'>, name: string): string {
  const qualified = name.startsWith('spiffe://') ? name : `${mount.accessor}/${lowercaseAliasName(name)}`;
  return derivePrincipal(mount.namespace, 'login', qualified);
}

/**
 * Returns the principal of an alias in any mount at one path. A login checks it, but no credential stores it. Its block
 * therefore outlasts a mount that is disabled and enabled again.
 */
export function deriveLoginPathPrincipal(
  { namespace, path }: Pick<MountView, 'namespace' | 'path'>,
  name: string,
): string {
  return deriveLoginPrincipal({ namespace, accessor: path }, name);
}

export function deriveTokenPrincipal({ namespace, accessor, id }: LinkedToken): string {
  return derivePrincipal(decodeNamespaceId(namespace), 'token', accessor || id);
}

/** Returns the principal of a cluster's member. Only the tokens of `lockstep up` link to one. */
export function deriveMemberPrincipal(node: NodeId): string {
  return derivePrincipal(rootNamespace, 'member', String(node));
}

/** Reports whether a token is one of `lockstep up`, or derives from one. */
export function derivesFromMember({ links }: Pick<IssuedToken, 'links'>): boolean {
  return links.some(({ principal }) => parsePrincipal(principal, 'member') !== undefined);
}

/** Returns the principal of a secret ID. It includes the mount, because an import chooses its accessors. */
export function deriveSecretIdPrincipal(
  { namespace, id }: Pick<MountView, 'namespace' | 'id'>,
  accessor: string,
): string {
  return derivePrincipal(namespace, 'secret-id', `${id}/${accessor}`);
}

/**
 * Replaces the last group of a UUID with a hash of its other groups and of a login's principal.
 * The accessor of a secret ID then leads to the recorded uses after its deletion.
 */
export function stampSecretIdAccessor(accessor: string, loginPrincipal: string): string {
  const start = accessor.slice(0, -12);
  return start + hash('sha256', start + loginPrincipal).slice(0, 12);
}
