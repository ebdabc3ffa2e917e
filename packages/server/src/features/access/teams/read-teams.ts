import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { PageRequest } from '@lockstep/contract/list-page';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { TeamList } from '@lockstep/reports/team-reports';
import { getTeamPath } from '@lockstep/service/team-names';
import type { TeamRecord } from '../../../apply/services/facts.generated.ts';
import { teamPrefix } from '../../../apply/services/records.ts';
import type { StateReader, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { getCallScope, type Scope } from '../../../request/scope.ts';
import { findTeam } from '../../../request/teams/find-team.ts';
import { findStandingPermissions, findTeamRole } from '../../../request/teams/team-roles.ts';
import { listOutdatedPaths } from './derived-objects.ts';

/** @throws {LockstepError} `not-found` */
export function requireTeam(runtime: Pick<StateReader, 'state'>, scope: Scope, name: string): TeamRecord {
  const team = findTeam(runtime, scope, name);
  if (team === undefined) throw new LockstepError('not-found', `team "${name}" does not exist; see lockstep team list`);
  return team;
}

/** Lists the teams whose records the caller can read. For most people, those are the teams that they belong to. */
export async function listTeams(runtime: TokenVerifier, call: Call, { after, limit }: PageRequest): Promise<TeamList> {
  const scope = getCallScope(call);
  const permissions = findStandingPermissions(runtime, call);
  const state = runtime.state(scope.mounts.service);
  const teams = new Map<string, TeamList['key_info'][string]>();
  for await (const key of scanKeys(state, teamPrefix, `${teamPrefix}${after}\0`)) {
    const name = key.slice(teamPrefix.length);
    const capabilities = call.caller?.listCapabilities?.(getTeamPath(name)) ?? [];
    const team = capabilities.some((one) => one === 'read' || one === 'root')
      ? findTeam(runtime, scope, name)
      : undefined;
    if (team === undefined) continue;
    teams.set(name, {
      role: (permissions && findTeamRole(runtime, scope, permissions, name)) ?? null,
      environments: Object.fromEntries(team.environments.map((one) => [one.name, { open: one.isOpen }])),
      outdated: listOutdatedPaths(runtime, scope, team),
    });
    if (teams.size === limit) break;
  }
  return { keys: [...teams.keys()], key_info: Object.fromEntries(teams) };
}
