// Compares and writes the objects that a team derives. They are all in built-in mounts, so their names identify them.
import { isDeepStrictEqual } from 'node:util';
import { readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import type { AccessRuleEntry } from '@lockstep/auth/identity/facts.generated';
import { groupMembersPrefix } from '@lockstep/auth/identity/keys';
import { findGroupByName, readGroup } from '@lockstep/auth/identity/read-identity';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { getStringArrayField } from '@lockstep/contract/json';
import { policyStorageKey } from '@lockstep/policy/keys';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { decodeStoredPolicy } from '@lockstep/policy/stored-policy';
import { getOwnerRecordPath } from '@lockstep/service/names';
import { getTeamGroupName, teamRoles } from '@lockstep/service/team-names';
import { ownerRecordCodec, serviceFacts, type TeamRecord } from '../../../apply/services/facts.generated.ts';
import { readOwnerRecord } from '../../../apply/services/records.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import { expandTeam, type TeamGroup } from './expand-team.ts';

type Reader = Pick<StateReader, 'state'>;

const getPaths = ({ name, policyName }: TeamGroup) => ({
  policy: `sys/policies/acl/${policyName}`,
  group: `identity/group/name/${name}`,
  owner: getOwnerRecordPath(name),
  rule: `sys/access-rules/${name}`,
});

/** Returns the API paths of the derived objects that are missing, differ from the expansion, or should not exist. */
export function listOutdatedPaths(runtime: Reader, scope: Scope, team: TeamRecord): readonly string[] {
  const identities = runtime.state(scope.mounts.identity);
  const listNames = (entries: readonly AccessRuleEntry[]) =>
    entries.map(({ groupId }) => readGroup(identities, groupId)?.name);
  const roleGroups = listRoleGroups(team.name).map((name) => ({ name, id: findGroupByName(identities, name)?.id }));
  return expandTeam(team).flatMap((wanted) => {
    const paths = getPaths(wanted);
    const group = findGroupByName(identities, wanted.name);
    const groupId = group?.id ?? '';
    const outdated: string[] = [];

    const policy = runtime.state(scope.mounts.policy).get(policyStorageKey(wanted.policyName));
    if (policy === undefined || decodeStoredPolicy(policy).text !== wanted.policyText) outdated.push(paths.policy);

    const subgroups = roleGroups.filter(({ id }) => identities.get(groupMembersPrefix(groupId) + id) !== undefined);
    const hasSubgroups = isDeepStrictEqual(new Set(subgroups.map(({ name }) => name)), new Set(wanted.subgroups));
    if (!hasSubgroups || !isDeepStrictEqual(group?.policies, [wanted.policyName])) outdated.push(paths.group);

    const owner = readOwnerRecord(runtime.state(scope.mounts.service), wanted.name);
    const wantedOwner = wanted.ownerRecord && ownerRecordCodec.encode({ ...wanted.ownerRecord, groupId });
    if (!isDeepStrictEqual(owner && ownerRecordCodec.encode(owner), wantedOwner)) outdated.push(paths.owner);

    const rule = readAccessRule(identities, groupId);
    const storedRule = rule && {
      requesters: listNames(rule.requesters),
      approvers: listNames(rule.approvers),
      emergency: listNames(rule.emergency),
      auth_mount: rule.loginMount,
      max_ttl: rule.maxTtlSeconds,
    };
    if (!isDeepStrictEqual(storedRule, wanted.accessRule)) outdated.push(paths.rule);
    return outdated;
  });
}

/**
 * Writes the objects of `team` that are outdated, and deletes those that only `before` derives. The people in a group
 * stay its members.
 *
 * @throws {LockstepError} `failed-precondition` if a new object's name is in use. The server adopts no object.
 */
export async function reconcileTeam(
  requests: NestedRequests,
  team: TeamRecord,
  before: TeamRecord | undefined,
): Promise<void> {
  const { runtime, scope } = requests;
  const groups = expandTeam(team);
  const earlier = before === undefined ? [] : expandTeam(before);
  for (const group of groups)
    if (!earlier.some(({ name }) => name === group.name)) requireUnusedNames(runtime, scope, group);
  await deleteGroups(
    requests,
    earlier.filter((old) => !groups.some(({ name }) => name === old.name)),
  );

  const outdated = new Set(listOutdatedPaths(runtime, scope, team));
  for (const group of groups) {
    const paths = getPaths(group);
    if (outdated.has(paths.policy)) await requests.write(paths.policy, { policy: group.policyText });
    if (outdated.has(paths.group)) await writeGroup(requests, team.name, group);
    if (outdated.has(paths.owner)) await writeOwnerRecord(requests, group);
    if (!outdated.has(paths.rule)) continue;
    if (group.accessRule === undefined) await requests.delete(paths.rule);
    else await requests.write(paths.rule, group.accessRule);
  }
}

/** Deletes groups with the objects of their names. */
export async function deleteGroups(requests: NestedRequests, groups: readonly TeamGroup[]): Promise<void> {
  for (const group of groups) {
    const paths = getPaths(group);
    if (group.accessRule !== undefined) await requests.delete(paths.rule);
    if (group.ownerRecord !== undefined) await requests.delete(paths.owner);
    await requests.delete(paths.group);
    await requests.delete(paths.policy);
  }
}

const listRoleGroups = (team: string): readonly string[] => teamRoles.map((role) => getTeamGroupName(team, role));

function requireUnusedNames(runtime: Reader, { mounts }: Scope, group: TeamGroup): void {
  const paths = getPaths(group);
  const used = [
    hasPolicy(runtime.state(mounts.policy), group.policyName) && paths.policy,
    findGroupByName(runtime.state(mounts.identity), group.name) !== undefined && paths.group,
    readOwnerRecord(runtime.state(mounts.service), group.name) !== undefined && paths.owner,
  ].find((path) => path !== false);
  if (used === undefined) return;
  throw new LockstepError(
    'failed-precondition',
    `the team needs to create ${used}, which already exists; choose another name, or ask an administrator to delete it`,
  );
}

async function writeGroup(requests: NestedRequests, team: string, group: TeamGroup): Promise<void> {
  const path = getPaths(group).group;
  const subgroupIds = new Set(getStringArrayField(await requests.read(path), 'member_group_ids'));
  for (const name of listRoleGroups(team)) {
    const id = await findGroupId(requests, name);
    if (id === undefined) continue;
    if (group.subgroups.includes(name)) subgroupIds.add(id);
    else subgroupIds.delete(id);
  }
  await requests.write(path, { policies: [group.policyName], member_group_ids: [...subgroupIds] });
}

/** The route of an owner record would not find a group that the same transaction creates. */
async function writeOwnerRecord(requests: NestedRequests, group: TeamGroup): Promise<void> {
  if (group.ownerRecord === undefined) return await requests.delete(getPaths(group).owner);
  const groupId = await findGroupId(requests, group.name);
  assert(groupId !== undefined, 'a group is written before its owner record');
  const fact = serviceFacts.encode({ type: 'ownerWritten', ...group.ownerRecord, groupId });
  requests.record(requests.scope.mounts.service, fact);
}

async function findGroupId(requests: NestedRequests, name: string): Promise<string | undefined> {
  const id = (await requests.read(`identity/group/name/${name}`))?.['id'];
  return typeof id === 'string' ? id : undefined;
}
