import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { deriveLoginPrincipal, toLinkedEntities } from '@lockstep/auth/token/links';
import { derivePrincipal, parsePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import type { StateReader } from '../../request/host-interfaces.ts';
import type { Scope } from '../../request/scope.ts';
import { getScanState } from './credentials.ts';

/**
 * Returns the entity that obtained a credential, and the host that vouched for that entity. Each is undefined unless it
 * still exists and belongs to `scope`.
 */
export function findHolder(
  host: StateReader,
  scope: Scope,
  links: readonly Link[],
): { readonly entity: Entity | undefined; readonly host: Entity | undefined } {
  const token = links.findLast(({ principal }) => parsePrincipal(principal, 'token') !== undefined);
  // The links of the requesting token's login are handed over together with the token's own.
  const own = links.filter((link) => (token?.isHandedOver ? link.timeMs === token.timeMs : !link.isHandedOver));
  const [entity, voucher] = toLinkedEntities(own)
    .toReversed()
    .map(({ entityId, namespace }) =>
      namespace === scope.id ? readEntity(getScanState(host, scope.mounts.identity), entityId) : undefined,
    );
  return { entity, host: voucher };
}

/** Returns the principals of an entity: its ID first, then the IDs that were merged into it, and its aliases. */
export function listEntityPrincipals(host: StateReader, scope: Scope, entity: Entity): readonly string[] {
  const aliases = entity.aliasIds.flatMap((id) => readAlias(getScanState(host, scope.mounts.identity), id) ?? []);
  return [
    ...new Set([
      ...[entity.id, ...entity.mergedIds].map((id) => derivePrincipal(scope.id, 'entity', id)),
      ...aliases.map(({ mountAccessor: accessor, name }) =>
        deriveLoginPrincipal({ namespace: scope.id, accessor }, name),
      ),
    ]),
  ];
}
