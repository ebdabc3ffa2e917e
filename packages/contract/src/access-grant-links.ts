// A credential that is issued under an access grant has a link to it.
// server/src/features/access/access-grants/feature.ts defines the terms.
//
// A request gets a link to each access grant that adds a rule for its path or an equivalent one. If a policy's template
// changes the rule, it gets links to all. A link is valid only while its access grant applies. It has the expiry, with
// which `capTtlByAccessGrants` limits lifetimes.
import { getLogTimeMs } from './cluster-time.ts';
import type { Call } from './engine.ts';
import { LockstepError } from './errors.ts';
import type { NamespaceId } from './ids.ts';
import { createLink, derivePrincipal, parsePrincipal } from './provenance.ts';
import type { Link } from './provenance.generated.ts';

/** The content of a link to an access grant. */
export interface LinkedAccessGrant {
  readonly namespace: NamespaceId;
  readonly id: string;
  /** Log time. The grant can end earlier. */
  readonly expiresMs: number;
}

/** The link has the expiry, so that an engine needs no other mount's state to limit a lifetime. */
export function createAccessGrantLink({ namespace, id, expiresMs }: LinkedAccessGrant): Link {
  return createLink(derivePrincipal(namespace, 'access-grant', `${id}@${expiresMs}`), 0);
}

/** Allocates nothing, because every request tests its token's links. */
export const isAccessGrantLink = ({ principal }: Link): boolean => principal.startsWith(':g:', principal.indexOf(':'));

/** Returns the access grants from which a credential derives. */
export function listLinkedAccessGrants(links: readonly Link[]): readonly LinkedAccessGrant[] {
  return links.flatMap(({ principal }) => {
    const parsed = parsePrincipal(principal, 'access-grant');
    const [id = '', expiresMs] = parsed?.id.split('@') ?? [];
    return parsed === undefined ? [] : { namespace: parsed.namespace, id, expiresMs: Number(expiresMs) };
  });
}

/**
 * Shortens a lifetime that starts at the log time `startMs`, so that it outlasts no linked access grant.
 *
 * @param seconds - The wanted lifetime. 0 means unlimited, also in the result.
 * @throws {LockstepError} `denied` if less than a second remains.
 */
export function capTtlByLinks(links: readonly Link[] | undefined, startMs: number, seconds: number): number {
  if (links?.some(isAccessGrantLink) !== true) return seconds;
  const left = listLinkedAccessGrants(links).map(({ expiresMs }) => Math.floor((expiresMs - startMs) / 1_000));
  const capped = Math.min(seconds || Infinity, ...left);
  if (capped < 1) throw new LockstepError('denied', 'permission denied: the access grant expires; request another');
  return capped;
}

/**
 * Applies {@link capTtlByLinks} to a credential that a call issues now.
 * Every handler that sets an expiry itself must use it.
 */
export function capTtlByAccessGrants(
  call: Pick<Call, 'now' | 'cluster' | 'caller'>,
  seconds: number,
  links: readonly Link[] | undefined = call.caller?.provenance,
): number {
  return links?.some(isAccessGrantLink) === true ? capTtlByLinks(links, getLogTimeMs(call), seconds) : seconds;
}
