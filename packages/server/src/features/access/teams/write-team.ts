// Creates, changes and deletes a team together with its derived objects.
import type { Call, Decision } from '@lockstep/contract/engine';
import { shell } from '@lockstep/contract/command-line';
import { LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { getTeamGroupName, getTeamPath, requireTeamName, teamsFactVersion } from '@lockstep/service/team-names';
import { type ServiceFact, type TeamRecord, teamRecordCodec } from '../../../apply/services/facts.generated.ts';
import { readTeam } from '../../../apply/services/records.ts';
import { NestedRequests } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { isTeamLead } from '../../../request/teams/team-roles.ts';
import { hasRoomForTeam } from '../../../request/teams/team-room.ts';
import { deleteGroups, reconcileTeam } from './derived-objects.ts';
import { defaultEnvironments, formatTeam, parseEnvironments } from './environments.ts';
import { expandTeam } from './expand-team.ts';
import { requireUnusedEnvironment, reviewChange } from './review-change.ts';

interface TeamWrite {
  readonly name: string;
  /** Undefined keeps the environments, or gives a new team the default ones. */
  readonly environments: { readonly [name: string]: unknown } | undefined;
  /** Whether the caller becomes the first lead of a new team. */
  readonly join: boolean;
}

/** Stores a team, and makes its derived objects match it. */
export async function writeTeam(runtime: Runtime, call: Call, write: TeamWrite): Promise<Decision<ServiceFact>> {
  requireFactVersion(call, teamsFactVersion, 'a team');
  const name = requireTeamName('name', write.name);
  const before = readTeam(call.state, name);
  requireAuthority(runtime, call, name, before);

  const kept = write.environments === undefined ? before?.environments : undefined;
  const environments = kept ?? parseEnvironments(write.environments ?? defaultEnvironments);
  const draft = { name, environments, version: before?.version ?? 0 };
  const isSame = before !== undefined && teamRecordCodec.encode(before).equals(teamRecordCodec.encode(draft));
  const team = { ...draft, version: draft.version + Number(!isSame) };

  const requests = new NestedRequests(runtime, call);
  await reviewChange(requests, team, before);
  await reconcileTeam(requests, team, before);
  const founderId = call.caller?.entityId ?? '';
  const warnings =
    before === undefined && write.join && founderId !== '' ? await addFounder(requests, name, founderId) : [];
  const parentFacts = await requests.finish();
  const reply = { data: formatTeam(team), ...(warnings.length > 0 && { warnings }) };
  if (isSame && parentFacts.length === 0) return { reply };
  return { facts: [{ type: 'teamWritten', ...team }], parentFacts, reply };
}

/** Makes an entity the first lead, or returns a warning. An administrator can create any number of teams. */
async function addFounder(requests: NestedRequests, team: string, entityId: string): Promise<readonly string[]> {
  if (!hasRoomForTeam(requests.runtime, requests.scope, entityId))
    return [
      `you are in too many teams to lead another; add its first lead with ${shell`lockstep team add ${team} NAME --lead`}`,
    ];
  await requests.write(`identity/group/name/${getTeamGroupName(team, 'leads')}`, { member_entity_ids: [entityId] });
  return [];
}

/** Deletes a team and its derived objects, and keeps its secrets. Succeeds if the team does not exist. */
export async function deleteTeam(runtime: Runtime, call: Call, name: string): Promise<Decision<ServiceFact>> {
  const team = readTeam(call.state, name);
  if (team === undefined) return { reply: {} };
  const requests = new NestedRequests(runtime, call);
  for (const environment of team.environments) await requireUnusedEnvironment(requests, name, environment);
  await deleteGroups(requests, expandTeam(team));
  return { facts: [{ type: 'teamDeleted', name }], parentFacts: await requests.finish(), reply: {} };
}

function requireAuthority(runtime: Runtime, call: Call, name: string, before: TeamRecord | undefined): void {
  if (call.caller?.hasSudo === true || (before !== undefined && isTeamLead(runtime, call, name))) return;
  const rule =
    before === undefined ? 'creating a team needs' : `changing the team "${name}" needs one of its leads, or`;
  throw new LockstepError('denied', `permission denied: ${rule} sudo on ${getTeamPath(name)}`);
}
