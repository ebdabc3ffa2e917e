// Decides whether a caller is a lead or a member of a team. Temporary access makes her neither.
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import type { Call } from '@lockstep/contract/engine';
import { getTeamGroupName } from '@lockstep/service/team-names';
import { findValidToken, type Permissions, resolvePermissions } from '../authorize/authenticate.ts';
import { isMemberOf } from '../authorize/group-membership.ts';
import type { StateReader, TokenVerifier } from '../runtime-interfaces.ts';
import { getCallScope, type Scope } from '../scope.ts';

/** Reports whether the caller is a lead of a team. The team must exist, because any group could have the name. */
export function isTeamLead(runtime: TokenVerifier, call: Call, team: string): boolean {
  const permissions = findStandingPermissions(runtime, call);
  return permissions !== undefined && findTeamRole(runtime, getCallScope(call), permissions, team) === 'lead';
}

/** Returns the highest role that `permissions` have in an existing team. */
export function findTeamRole(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  permissions: Permissions,
  team: string,
): 'lead' | 'member' | undefined {
  if (isMemberOf(runtime, scope, permissions, getTeamGroupName(team, 'leads'))) return 'lead';
  return isMemberOf(runtime, scope, permissions, getTeamGroupName(team, 'members')) ? 'member' : undefined;
}

/** Returns the caller's permissions, unless her token derives from temporary access or lacks her groups' policies. */
export function findStandingPermissions(runtime: TokenVerifier, call: Call): Permissions | undefined {
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  if (token === undefined || token.hasOnlyNamedPolicies || token.links.some(isAccessGrantLink)) return undefined;
  return resolvePermissions(runtime, token, getCallScope(call));
}
