import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { findHostEntityId, readHost } from '@lockstep/auth/identity/hosts/records';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import {
  deriveLoginPathPrincipal,
  deriveLoginPrincipal,
  listEnrollmentLogins,
  toLinkedEntities,
} from '@lockstep/auth/token/links';
import { derivePrincipal, parsePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findEngine } from '../apply/mount-engines.ts';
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

/**
 * Returns the principals of an entity: its ID first, then the IDs that were merged into it, and its aliases. Those of a
 * host that has enrolled itself include its machine's login name.
 */
export function listEntityPrincipals(runtime: StateReader, scope: Scope, entity: Entity): readonly string[] {
  const state = getScanState(runtime, scope.mounts.identity);
  const aliases = entity.aliasIds.flatMap((id) => readAlias(state, id) ?? []);
  // A host's alias is `ROLE/NAME`, and ends with its AppRole mount. Only the host's first entity has the metadata.
  const hosts = [
    ...aliases.map(({ name }) => name.slice(name.lastIndexOf('/') + 1)),
    ...entity.metadata.filter(({ key }) => key === 'lockstep_host').map(({ value }) => value),
  ]
    .flatMap((name) => readHost(state, name) ?? [])
    .filter((host) => findHostEntityId(state, host) === entity.id);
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
      ...hosts.flatMap(({ name, links }) => listMachinePrincipals(runtime, scope, name, listEnrollmentLogins(links))),
    ]),
  ];
}

/**
 * Returns the principals of the login name with which a host has enrolled itself, unless other machines may share it.
 *
 * @param enrollmentLogins - The result of `listEnrollmentLogins` for the host.
 */
export function listMachinePrincipals(
  runtime: StateReader,
  scope: Scope,
  hostName: string,
  enrollmentLogins: readonly string[],
): readonly string[] {
  return readMountTable(getRoutingState(runtime, scope.mounts)).mounts.flatMap((record) => {
    const engine = findEngine({ class: getMountClass(record), kind: record.kind });
    if (engine?.machineLogin?.isNameAlias !== true) return [];
    const mount = { ...record, namespace: scope.id };
    const login = deriveLoginPrincipal(mount, hostName);
    return login === enrollmentLogins.at(-1) ? [login, deriveLoginPathPrincipal(mount, hostName)] : [];
  });
}

/** Reports whether an unreleased containment blocks an entity. */
export function isEntityContained(runtime: StateReader, scope: Scope, id: string): boolean {
  const blocks = readBlocks(getScanState(runtime, clusterMounts.token), derivePrincipal(scope.id, 'entity', id));
  return blocks.some(({ releasedMs }) => releasedMs === 0);
}
