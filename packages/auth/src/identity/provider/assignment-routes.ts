import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, listField, refuseNull } from '@lockstep/contract/fields';
import { type IdentityFact, oidcAssignmentCodec } from '../facts.generated.ts';
import { nameLengthMax } from '../limits.ts';
import { findEntityByName, findGroupByName, readEntity, readGroup } from '../read-identity.ts';
import { resourceNameLengthMax } from './limits.ts';
import { allowAllAssignment, findAssignment, listClients, listNames } from './records.ts';
import {
  createNameField,
  createReadAndDeleteRoutes,
  normalizeList,
  requireStorable,
  requireUnreferenced,
} from './resource-routes.ts';

const route = createRouteFactory<IdentityFact>();

const createIdsField = (noun: string) =>
  listField({ description: `IDs of the ${noun} that may log in`, elementMax: resourceNameLengthMax });
const createNamesField = (noun: string) =>
  refuseNull(
    listField({
      description: `Names of further ${noun}. Their IDs are stored, so a later owner of a name gains nothing`,
      elementMax: nameLengthMax,
    }),
  );

const fields = {
  name: createNameField('assignment'),
  entity_ids: createIdsField('entities'),
  group_ids: createIdsField('groups'),
  entity_names: createNamesField('entities'),
  group_names: createNamesField('groups'),
};

function writeAssignment(call: Call, input: FieldValues<typeof fields>): Decision<IdentityFact> {
  const { name } = input;
  if (name === allowAllAssignment.name)
    throw new LockstepError('invalid-input', `modification of assignment "${name}" not allowed`);
  requireStorable(call, 'assignment', name);
  const before = findAssignment(call.state, name) ?? oidcAssignmentCodec.initial;
  const resolve = (field: 'entity_names' | 'group_names', find: typeof findEntityByName | typeof findGroupByName) =>
    input[field]?.map((one) => {
      const id = find(call.state, one)?.id;
      if (id === undefined) throw fieldError(field, `contains "${one}", which does not exist`);
      return id;
    });
  const normalizeIds = (ids: readonly string[]) => normalizeList(ids.map((id) => id.toLowerCase()));
  const assignment = {
    name,
    entityIds: normalizeIds(input.entity_ids ?? before.entityIds),
    groupIds: normalizeIds(input.group_ids ?? before.groupIds),
    namedEntityIds: [...new Set(resolve('entity_names', findEntityByName) ?? before.namedEntityIds)],
    namedGroupIds: [...new Set(resolve('group_names', findGroupByName) ?? before.namedGroupIds)],
  };
  return { facts: [{ type: 'oidcAssignmentStored', ...assignment }], reply: {} };
}

export const assignmentRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'oidc/assignment/:name',
    summary: 'Create or update a list of the entities and groups that may log in to an OIDC client',
    fields,
    form: { noun: 'assignment', update: 'merge' },
    exists: (call, { name }) => findAssignment(call.state, name) !== undefined,
    handle: writeAssignment,
  }),
  ...createReadAndDeleteRoutes({
    kind: 'assignment',
    exposes: 'nothing',
    format: ({ state }, name) => {
      const found = findAssignment(state, name);
      return (
        found && {
          entity_ids: found.entityIds,
          group_ids: found.groupIds,
          entity_names: found.namedEntityIds.flatMap((id) => readEntity(state, id)?.name ?? []),
          group_names: found.namedGroupIds.flatMap((id) => readGroup(state, id)?.name ?? []),
        }
      );
    },
    requireDeletable: ({ state }, name) => {
      if (name === allowAllAssignment.name)
        throw new LockstepError('invalid-input', `deletion of assignment "${name}" not allowed`);
      const users = listClients(state).filter(({ assignments }) => assignments.includes(name));
      requireUnreferenced(`assignment "${name}"`, 'client', users);
    },
  }),
  route.harmless({
    operation: 'list',
    path: 'oidc/assignment',
    summary: 'List OIDC assignments',
    fields: {},
    handle: (call) => ({ reply: { data: { keys: listNames(call.state, 'assignment') } } }),
  }),
];
