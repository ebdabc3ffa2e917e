import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { deriveCaller } from '@lockstep/auth/token/caller';
import { listEnrollmentLogins } from '@lockstep/auth/token/links';
import { getTokenMetadata } from '@lockstep/auth/token/token-metadata';
import { hostGroupRolePrefix } from '@lockstep/service/names';

/** The start of the display name of a host's caller. The host's name follows. */
export const hostCallerPrefix = 'host:';

/** Returns the caller under which a token's uses are recorded. A client is the same caller after each new login. */
export function identifyCaller(token: IssuedToken): UseCaller {
  const { entityId, loginMount, displayName } = token;
  const own = loginMount === '' || entityId === '' ? [] : token.links;
  const login = own.findLast(({ principal }) => parsePrincipal(principal, 'login') !== undefined)?.principal ?? '';
  const caller = { ...deriveCaller(token), entityId, loginMount, displayName, login, enrollmentLogins: [] };
  const host =
    login !== '' && caller.role.startsWith(hostGroupRolePrefix) ? getTokenMetadata(token)['host'] : undefined;
  if (host === undefined) return caller;
  // The record of uses outlasts the host's own record and its entity.
  return { ...caller, displayName: hostCallerPrefix + host, enrollmentLogins: listEnrollmentLogins(token.links) };
}
