import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { listField, mapField, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import type { JsonObject } from '@lockstep/contract/json';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { mapYielding } from '@lockstep/contract/work-budget';
import { generateUuid } from '@lockstep/contract/uuid';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import { offerChoicesFrom } from '@lockstep/contract/form-hints';
import { parseIdentityMetadata, parseIdentityPolicyNames } from './validate-fields.ts';
import type { Group, IdentityFact } from './facts.generated.ts';
import { groupNameIndexKey, groupPrefix } from './keys.ts';
import { groupsPerMemberMax, nameLengthMax } from './limits.ts';
import { listRecords } from './list-records.ts';
import { validateEnforcedMembers } from './mfa/ancestor-members.ts';
import {
  listDirectGroups,
  findGroupByName,
  readGroup,
  readStoredGroupIds,
  resolveDescendantGroups,
  tooManyGroups,
} from './read-identity.ts';
import { summarizeGroup, formatGroup, listMemberIds, selectMembers, getMemberKind } from './replies.ts';
import { selectGroupState } from './compared-state.ts';

/** Maximum total memberships of the members that one request adds or removes. Apply rewrites each member's list. */
const rewrittenMembershipsMax = 131_072;
/** Maximum members added or removed by one request. */
const memberChangesPerRequestMax = 1_000;

const route = createRouteFactory<IdentityFact>();
const name = caseInsensitiveField(textField({ description: 'Name of the group', default: '', max: nameLengthMax }));
const id = textField({ description: 'ID of the group', default: '', max: nameLengthMax });
const settings = {
  type: textField({
    immutable: 'always',
    description: 'Group type: internal, or external if an auth method determines membership',
    refusesEmpty: true,
    oneOf: ['internal', 'external'],
  }),
  metadata: mapField({ description: 'Metadata, also available in policy templates' }),
  policies: listField({ grantsPolicies: 'names', description: 'Policies granted to all members' }),
  member_entity_ids: listField({
    grantsPolicies: 'indirect',
    description: 'IDs of the member entities, of this namespace or an ancestor',
    max: memberChangesPerRequestMax,
  }),
  member_group_ids: listField({
    grantsPolicies: 'indirect',
    description: 'IDs of the subgroups, of this namespace or an ancestor, whose members inherit this group',
    max: memberChangesPerRequestMax,
  }),
};

interface GroupInput {
  readonly id: string;
  readonly name: string;
  readonly type: string | undefined;
  readonly metadata: { readonly [key: string]: string } | undefined;
  readonly policies: readonly string[] | undefined;
  readonly member_entity_ids: readonly string[] | undefined;
  readonly member_group_ids: readonly string[] | undefined;
}

async function writeGroup(call: Call, input: GroupInput): Promise<Decision<IdentityFact>> {
  const before = input.id === '' ? findGroupByName(call.state, input.name) : requireGroup(call, input.id);
  const newName = input.name === '' ? (before?.name ?? `group_${call.random(4).toString('hex')}`) : input.name;
  const sameName = findGroupByName(call.state, newName);
  if (sameName !== undefined && sameName.id !== before?.id)
    throw new LockstepError('invalid-input', 'group name is already in use');
  const isExternal = (input.type ?? (before?.isExternal === true ? 'external' : 'internal')) === 'external';
  if (before !== undefined && before.isExternal !== isExternal)
    throw new LockstepError('invalid-input', 'group type cannot be changed');
  const group: Group = {
    id: before?.id ?? generateUuid(call.random),
    name: newName,
    isExternal,
    metadata:
      input.metadata === undefined ? (before?.metadata ?? []) : parseIdentityMetadata('metadata', input.metadata),
    policies: input.policies === undefined ? (before?.policies ?? []) : parseIdentityPolicyNames(input.policies),
    createdMs: before?.createdMs ?? call.now,
    updatedMs: call.now,
    revision: (before?.revision ?? 0) + 1,
    aliasId: before?.aliasId ?? '',
    memberEpoch: before?.memberEpoch ?? 0,
  };
  const members = await diffMembers(call, group, input);
  return {
    facts: [{ type: 'groupStored', ...group }, ...members],
    reply: before === undefined ? { data: { id: group.id, name: newName } } : {},
  };
}

/** Computes membership changes. A supplied member list replaces the current one; an omitted list is unchanged. */
async function diffMembers(call: Call, group: Group, input: GroupInput): Promise<readonly IdentityFact[]> {
  const { member_entity_ids: entities, member_group_ids: groups } = input;
  if (group.isExternal && (entities?.length ?? 0) > 0)
    throw new LockstepError('invalid-input', "member entities can't be set manually for external groups");
  const state = ignoreConflicts(call.state, 'a group has thousands of members, which join other groups concurrently');
  const scan = { ...call, state };
  for (const entity of entities ?? [])
    if (getMemberKind(scan, entity) !== 'entity')
      throw new LockstepError('invalid-input', `invalid entity ID "${entity}"`);
  for (const member of groups ?? []) {
    if (getMemberKind(scan, member) !== 'group')
      throw new LockstepError('invalid-input', `invalid group ID "${member}"`);
    if (group.isExternal && readGroup(call.state, member) === undefined)
      throw fieldError(
        'member_group_ids',
        `has "${member}" of another namespace, which only an internal group may list`,
      );
  }
  if (groups !== undefined) requireNoCycle(call, group.id, new Set(groups));
  if (entities === undefined && groups === undefined) return [];
  const present = await listMemberIds(scan, group);
  // This also drops the members that an ancestor namespace has deleted.
  const wanted = new Set([
    ...(entities ?? (await selectMembers(scan, present, 'entity'))),
    ...(groups ?? (await selectMembers(scan, present, 'group'))),
  ]);
  const before = new Set(present);
  const added = [...wanted].filter((member) => !before.has(member));
  const removed = present.filter((member) => !wanted.has(member));
  await validateMemberLimits(scan, added, removed);
  await validateEnforcedMembers(call, group, added);
  await mapYielding(added, (entityId) => call.cluster.requireConfirmedLogin({ entityId }));
  if (added.length + removed.length === 0) return [];
  return [{ type: 'membersChanged', groupId: group.id, added, removed }];
}

async function validateMemberLimits(
  { state }: Call,
  added: readonly string[],
  removed: readonly string[],
): Promise<void> {
  if (added.length + removed.length > memberChangesPerRequestMax)
    throw fieldError('member_entity_ids', `changes more than ${memberChangesPerRequestMax} members at once`);
  const countGroups = (member: string): number => readStoredGroupIds(state, member).length;
  const counts = await mapYielding([...added, ...removed], countGroups);
  if (counts.reduce((sum, count) => sum + count, 0) > rewrittenMembershipsMax)
    throw fieldError(
      'member_entity_ids',
      `changes members with more than ${rewrittenMembershipsMax} memberships in total; change fewer at once`,
    );
  await mapYielding(added, (member) => {
    if (countGroups(member) >= groupsPerMemberMax && listDirectGroups(state, member).length >= groupsPerMemberMax)
      throw fieldError('member_entity_ids', `has "${member}", which is in ${groupsPerMemberMax} groups already`);
  });
}

function requireNoCycle(call: Call, groupId: string, members: ReadonlySet<string>): void {
  if (members.size === 0) return;
  const { groups, isTruncated } = resolveDescendantGroups(call.state, [groupId]);
  if (members.has(groupId) || groups.some((parent) => members.has(parent.id)))
    throw new LockstepError('invalid-input', 'cyclic relationship detected for member group ID');
  if (isTruncated) throw fieldError('member_group_ids', `must be empty, because the group is in ${tooManyGroups}`);
}

function requireGroup(call: Call, wanted: string): Group {
  const found = readGroup(call.state, wanted);
  if (found === undefined) throw new LockstepError('invalid-input', `no group has the id "${wanted}"`);
  return found;
}

async function replyWithGroup(call: Call, found: Group | undefined): Promise<Decision<IdentityFact>> {
  if (found === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: await formatGroup(call, found) } };
}

const remove = (found: Group | undefined): Decision<IdentityFact> =>
  buildDeletion(found === undefined ? [] : [{ type: 'groupRemoved', id: found.id }]);

const listRoutes: readonly Route<IdentityFact>[] = (['id', 'name'] as const).map((by) =>
  route.harmless({
    operation: 'list',
    path: `group/${by}`,
    summary: `List groups by ${by}`,
    fields: listPageFields,
    handle: async (call, page) => {
      const groups =
        by === 'id'
          ? await listRecords(call, groupPrefix, page, (id) => readGroup(call.state, id))
          : await listRecords(call, groupNameIndexKey(''), page, (name) => findGroupByName(call.state, name));
      if (by === 'name') return { reply: { data: { keys: groups.map((group) => group.name) } } };
      const summaries: { [id: string]: JsonObject } = {};
      for (const group of groups) {
        if (call.signal.aborted)
          throw new LockstepError('deadline-exceeded', 'the list did not finish in time; list the groups by name');
        summaries[group.id] = await summarizeGroup(call, group);
      }
      return { reply: { data: { keys: groups.map((group) => group.id), key_info: summaries } } };
    },
  }),
);

export const groupRoutes: readonly Route<IdentityFact>[] = [
  ...[
    { path: 'group', summary: 'Create or update a group', restrictedBy: ['group/id/:id', 'group/name/:name'] },
    {
      path: 'group/id/:id',
      summary: 'Update a group by ID',
      restrictedBy: ['group/name/:name'],
      form: { hidden: true },
    },
  ].map((names) =>
    route.reviewed({
      operation: 'write',
      ...names,
      fields: { id, name, ...settings },
      replacesObject: (call, fields) => fields.id !== '' || findGroupByName(call.state, fields.name) !== undefined,
      handle: writeGroup,
    }),
  ),
  route.reviewed({
    operation: 'write',
    path: 'group/name/:name',
    summary: 'Create or update a group by name',
    // Do not accept an `id` field here. A caller could use it to update a group other than the one named in the path.
    fields: { name, ...settings },
    form: {
      noun: 'group',
      update: 'merge',
      common: ['policies', 'member_entity_ids', 'type'],
      properties: {
        member_entity_ids: offerChoicesFrom('/identity/entity/id'),
        member_group_ids: offerChoicesFrom('/identity/group/id'),
      },
    },
    handle: async (call, fields) => await writeGroup(call, { ...fields, id: '' }),
  }),
  route.harmless({
    operation: 'read',
    path: 'group/name/:name',
    summary: 'Read a group by name',
    comparedState: selectGroupState,
    fields: { name },
    handle: async (call, fields) => await replyWithGroup(call, findGroupByName(call.state, fields.name)),
  }),
  route.harmless({
    operation: 'read',
    path: 'group/id/:id',
    summary: 'Read a group by ID',
    comparedState: selectGroupState,
    fields: { id },
    handle: async (call, fields) => await replyWithGroup(call, readGroup(call.state, fields.id)),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'group/name/:name',
    summary: 'Delete a group by name',
    fields: { name },
    handle: (call, fields) => remove(findGroupByName(call.state, fields.name)),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'group/id/:id',
    summary: 'Delete a group by ID',
    fields: { id },
    handle: (call, fields) => remove(readGroup(call.state, fields.id)),
  }),
  ...listRoutes,
];
