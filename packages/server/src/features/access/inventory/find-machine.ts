import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { findHostEntityId, readHost } from '@lockstep/auth/identity/hosts/records';
import { readAlias } from '@lockstep/auth/identity/read-identity';
import type { ReadableState } from '@lockstep/contract/state';
import { getServiceIdPath, serviceAliasPrefix } from '@lockstep/service/names';

export type Machine =
  { readonly kind: 'host'; readonly group: string } | { readonly kind: 'service'; readonly name: string };

/** A service logs in with its SPIFFE ID on a host, and with a reserved name elsewhere. */
const serviceAlias = new RegExp(`^(?:${serviceAliasPrefix}|spiffe://[^/]+${getServiceIdPath('')})([^/]+)$`);

/** Returns the host or service that logs in as an entity, if there is one. `state` is the identity store's. */
export function findMachine(state: ReadableState, entity: Entity): Machine | undefined {
  const host = entity.name.startsWith('host-') ? readHost(state, entity.name.slice('host-'.length)) : undefined;
  if (host !== undefined && findHostEntityId(state, host) === entity.id) return { kind: 'host', group: host.group };
  const name = entity.aliasIds.map((id) => serviceAlias.exec(readAlias(state, id)?.name ?? '')?.[1]).find(Boolean);
  return name === undefined ? undefined : { kind: 'service', name };
}
