import { listLinkedEntities } from '@lockstep/auth/token/links';
import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { getTokenRole } from '@lockstep/auth/token/token-metadata';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { hashName } from '../../apply/inventory/keys.ts';

/** Returns the caller under which a token's uses are recorded. A client is the same caller after each new login. */
export function identifyCaller(token: IssuedToken): UseCaller {
  const { entityId, loginMount, displayName } = token;
  const namespace = getTokenNamespace(token);
  const role = getTokenRole(token);
  const policies = token.policies.toSorted();
  const linkedEntities = listLinkedEntities(token).filter((link) => link.entityId !== entityId);
  const links = linkedEntities.map((link) => [link.entityId, link.namespace, link.isHandedOver]);
  const name = entityId === '' ? displayName : '';
  const id = hashName(JSON.stringify([namespace, entityId, name, loginMount, role, policies, links]));
  const own = loginMount === '' || entityId === '' ? [] : token.links;
  const login = own.findLast(({ principal }) => parsePrincipal(principal, 'login') !== undefined)?.principal ?? '';
  return { id, namespace, entityId, loginMount, role, policies, displayName, linkedEntities, login };
}
