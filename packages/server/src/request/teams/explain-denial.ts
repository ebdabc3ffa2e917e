import type { Token } from '@lockstep/auth/token/lookup';
import { shell } from '@lockstep/contract/command-line';
import { type PermissionSource, resolvePermissions } from '../authorize/authenticate.ts';
import { isMemberOf } from '../authorize/group-membership.ts';
import type { Scope } from '../scope.ts';
import { findEnvironmentOfPath } from './find-team.ts';
import { findTeamRole } from './team-roles.ts';

/** Returns what a member can do about a denial in a protected environment. No other caller learns of the team. */
export function explainTeamDenial(
  runtime: PermissionSource,
  token: Pick<Token, 'policies' | 'entityId' | 'namespace'>,
  scope: Scope,
  path: string,
): string | undefined {
  const found = token.entityId === '' ? undefined : findEnvironmentOfPath(runtime, scope, path);
  if (found === undefined || found.environment.isOpen) return undefined;
  const { team, group } = found;
  const permissions = resolvePermissions(runtime, token, scope);
  if (permissions === undefined || findTeamRole(runtime, scope, permissions, team.name) !== 'member') return undefined;
  // No approval would override a `deny`.
  if (permissions.acl.findEffectiveRule(path)?.isDeny === true) return undefined;
  if (/^sys\/(?:services|hosts)\//.test(path))
    return `"${group}" is protected, so the leads manage its services and hosts; ${shell`lockstep team show ${team.name}`} names them`;
  if (isMemberOf(runtime, scope, permissions, group)) return undefined;
  return `"${group}" is protected; ask the leads for temporary access: ${shell`lockstep access request --reason=TEXT ${group}`}`;
}
