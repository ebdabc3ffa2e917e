import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import { deriveLoginPathPrincipal, deriveLoginPrincipal, toLinkedEntities } from '@lockstep/auth/token/links';
import { derivePrincipal, parsePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../request/scope.ts';
import { getScanState } from './credential-scans.ts';

/**
 * Returns the entity that obtained a credential, and the host that vouched for that entity. Each is undefined unless it
 * still exists and belongs to `scope`.
 */
export function findHolder(
  runtime: StateReader,
  scope: Scope,
  links: readonly Link[],
): { readonly entity: Entity | undefined; readonly host: Entity | undefined } {
  const token = links.findLast(({ principal }) => parsePrincipal(principal, 'token') !== undefined);
  // Select the links of the requesting token's own login. A handover gives them the same time as the token's link.
  const own = links.filter((link) => (token?.isHandedOver ? link.timeMs === token.timeMs : !link.isHandedOver));
  const [entity, voucher] = toLinkedEntities(own)
    .toReversed()
    .map(({ entityId, namespace }) =>
      namespace === scope.id ? readEntity(getScanState(runtime, scope.mounts.identity), entityId) : undefined,
    );
  return { entity, host: voucher };
}

/** Returns the principals of an entity: its ID first, then the IDs that were merged into it, and its aliases. */
export function listEntityPrincipals(runtime: StateReader, scope: Scope, entity: Entity): readonly string[] {
  const aliases = entity.aliasIds.flatMap((id) => readAlias(getScanState(runtime, scope.mounts.identity), id) ?? []);
  const { mounts } = readMountTable(getRoutingState(runtime, scope.mounts));
  return [
    ...new Set([
      ...[entity.id, ...entity.mergedIds].map((id) => derivePrincipal(scope.id, 'entity', id)),
      ...aliases.flatMap(({ mountAccessor: accessor, name }) => [
        deriveLoginPrincipal({ namespace: scope.id, accessor }, name),
        ...mounts
          .filter((mount) => mount.accessor === accessor)
          .map(({ path }) => deriveLoginPathPrincipal({ namespace: scope.id, path }, name)),
      ]),
    ]),
  ];
}

/** Reports whether an unreleased containment blocks an entity. */
export function isEntityContained(runtime: StateReader, scope: Scope, id: string): boolean {
  const blocks = readBlocks(getScanState(runtime, clusterMounts.token), derivePrincipal(scope.id, 'entity', id));
  return blocks.some(({ releasedMs }) => releasedMs === 0);
}
