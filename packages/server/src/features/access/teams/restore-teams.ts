// A restore returns a team's record like other data, but it undoes no protection, and no removal of a person or place.
import { randomBytes } from 'node:crypto';
import { anyLoginMount } from '@lockstep/auth/identity/access-grants/records';
import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { groupMembersPrefix } from '@lockstep/auth/identity/keys';
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { listAllNames } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { getTeamGroupName } from '@lockstep/service/team-names';
import { serviceFacts, type TeamRecord } from '../../../apply/services/facts.generated.ts';
import { teamPrefix } from '../../../apply/services/records.ts';
import type { RestoreRule, StagedRestore } from '../../../request/record-rules.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findTeam } from '../../../request/teams/find-team.ts';
import { accessSecondsMax, expandTeam } from './expand-team.ts';

type RestoredScope = StagedRestore['scopes'][number];

/** A team or an environment that has been deleted returns protected, and without people. */
export const restoreTeams: RestoreRule<Pick<StateReader, 'state'>> = async ({ runtime }, restore) => {
  if (!restore.isRelated) return;
  for (const scope of restore.scopes)
    for (const name of await listAllNames(restore.state(scope.mounts.service), teamPrefix)) {
      const saved = findTeam(restore, scope, name);
      if (saved === undefined) continue;
      const current = findTeam(runtime, scope, name);
      const team = await keepProtection(restore, scope, await keepPlaces(restore, scope, saved, current), current);
      await keepRemovals(restore, scope, team, runtime.state(scope.mounts.identity));
    }
};

/** Gives each environment its current places, because whoever controls a place receives secrets. */
async function keepPlaces(
  restore: StagedRestore,
  { mounts }: RestoredScope,
  saved: TeamRecord,
  current: TeamRecord | undefined,
): Promise<TeamRecord> {
  const environments = saved.environments.map((one) => {
    const { placesJson } = current?.environments.find(({ name }) => name === one.name) ?? one;
    return placesJson === one.placesJson ? one : { ...one, placesJson };
  });
  if (environments.every((one) => saved.environments.includes(one))) return saved;

  const team = { ...saved, environments, version: saved.version + 1 };
  await restore.record(mounts.service, serviceFacts.encode({ type: 'teamWritten', ...team }));
  for (const { name, ownerRecord } of expandTeam(team)) {
    if (ownerRecord === undefined) continue;
    const groupId = findGroupId(restore.state(mounts.identity), name);
    await restore.record(mounts.service, serviceFacts.encode({ type: 'ownerWritten', ...ownerRecord, groupId }));
  }
  return team;
}

/** Protects the environments that are open only in the snapshot, and returns the corrected record. */
async function keepProtection(
  restore: StagedRestore,
  { mounts }: RestoredScope,
  saved: TeamRecord,
  current: TeamRecord | undefined,
): Promise<TeamRecord> {
  const stillOpen = new Set(current?.environments.filter(({ isOpen }) => isOpen).map(({ name }) => name));
  const reopened = saved.environments.filter(({ name, isOpen }) => isOpen && !stillOpen.has(name));
  if (reopened.length === 0) return saved;

  const environments = saved.environments.map((one) => (reopened.includes(one) ? { ...one, isOpen: false } : one));
  const team = { ...saved, environments, version: saved.version + 1 };
  await restore.record(mounts.service, serviceFacts.encode({ type: 'teamWritten', ...team }));
  for (const { policyName: name, policyText: text } of expandTeam(team))
    await restore.record(
      mounts.policy,
      policyFacts.encode({ type: 'policyWritten', name, text, allowsSlashes: false }),
    );

  const findId = (part: string): string =>
    findGroupId(restore.state(mounts.identity), getTeamGroupName(team.name, part));
  const createEntry = (role: string) => ({ groupId: findId(role), id: randomBytes(6).toString('base64url') });
  for (const { name } of reopened) {
    const groupId = findId(name);
    const facts: readonly IdentityFact[] = [
      { type: 'membersChanged', groupId, added: [], removed: [findId('members')] },
      {
        type: 'accessRuleStored',
        groupId,
        requesters: [createEntry('members')],
        approvers: [createEntry('leads')],
        emergency: [],
        loginMount: anyLoginMount,
        maxTtlSeconds: accessSecondsMax,
      },
    ];
    for (const fact of facts) await restore.record(mounts.identity, identityFacts.encode(fact));
  }
  return team;
}

/** Ends each membership of the snapshot that has ended since. A member who has become a lead keeps hers. */
async function keepRemovals(
  restore: StagedRestore,
  { mounts }: RestoredScope,
  team: TeamRecord,
  current: ReadableState,
): Promise<void> {
  const saved = restore.state(mounts.identity);
  const leads = getTeamGroupName(team.name, 'leads');
  for (const { name, subgroups } of expandTeam(team)) {
    const groupId = findGroupId(saved, name);
    const derivedIds = subgroups.map((subgroup) => findGroupId(saved, subgroup));
    const prefixes = [name, leads].map((group) => groupMembersPrefix(findGroupId(current, group)));
    const removed = (await listAllNames(saved, groupMembersPrefix(groupId))).filter(
      (id) => !derivedIds.includes(id) && prefixes.every((prefix) => current.get(prefix + id) === undefined),
    );
    if (removed.length > 0)
      await restore.record(
        mounts.identity,
        identityFacts.encode({ type: 'membersChanged', groupId, added: [], removed }),
      );
  }
}

const findGroupId = (state: ReadableState, name: string): string => findGroupByName(state, name)?.id ?? '';
