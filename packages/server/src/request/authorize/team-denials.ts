import type { Token } from '@lockstep/auth/token/lookup';
import { shell } from '@lockstep/contract/command-line';
import { type PermissionSource, resolvePermissions } from './authenticate.ts';
import { isMemberOf } from './group-membership.ts';
import type { Scope } from '../scope.ts';
import { getTeamGroupName } from '@lockstep/service/team-names';
import { readEnvironmentOfPath } from '../../apply/services/team-environments.ts';

/** Returns what a member can do about a denial in a protected environment. No other caller learns of the team. */
export function explainTeamDenial(
  runtime: PermissionSource,
  token: Pick<Token, 'policies' | 'entityId' | 'namespace'>,
  scope: Scope,
  path: string,
): string | undefined {
  const found = token.entityId === '' ? undefined : readEnvironmentOfPath(runtime.state(scope.mounts.service), path);
  if (found === undefined || found.environment.isOpen) return undefined;
  const { team, group } = found;
  const permissions = resolvePermissions(runtime, token, scope);
  if (permissions === undefined || !isMemberOf(runtime, scope, permissions, getTeamGroupName(team.name, 'members')))
    return undefined;
  // No approval would add to what she has, or override a `deny`.
  if (isMemberOf(runtime, scope, permissions, group) || permissions.acl.findEffectiveRule(path)?.isDeny === true)
    return undefined;
  if (/^sys\/(?:services|hosts)\//.test(path))
    return `"${group}" is protected, so the leads manage its services and hosts; ${shell`lockstep team show ${team.name}`} names them`;
  return `"${group}" is protected; ask the leads for temporary access: ${shell`lockstep access request --reason=TEXT ${group}`}`;
}
