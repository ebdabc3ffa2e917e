import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { deriveCaller } from '@lockstep/auth/token/caller';

/** Returns the caller under which a token's uses are recorded. A client is the same caller after each new login. */
export function identifyCaller(token: IssuedToken): UseCaller {
  const { entityId, loginMount, displayName } = token;
  const own = loginMount === '' || entityId === '' ? [] : token.links;
  const login = own.findLast(({ principal }) => parsePrincipal(principal, 'login') !== undefined)?.principal ?? '';
  return { ...deriveCaller(token), entityId, loginMount, displayName, login };
}
