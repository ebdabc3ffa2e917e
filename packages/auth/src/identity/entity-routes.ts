import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, mapField, textField } from '@lockstep/contract/fields';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { mapYielding } from '@lockstep/contract/work-budget';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { generateUuid } from '@lockstep/contract/uuid';
import { buildDeletion } from '@lockstep/contract/read-set';
import { parseIdentityMetadata, parseIdentityPolicyNames } from './validate-fields.ts';
import type { Entity, IdentityFact } from './facts.generated.ts';
import { entityNameIndexKey, entityPrefix } from './keys.ts';
import { listResultsMax, nameLengthMax } from './limits.ts';
import { listRecords } from './list-records.ts';
import { mergeEntities, entityMergeFields } from './merge-entities.ts';
import { findEntityByName, readEntity } from './read-identity.ts';
import { buildEntityRemovals } from './remove-entities.ts';
import { summarizeEntity, formatEntity } from './replies.ts';
import { requireConfirmed } from './unconfirmed-logins.ts';
import { selectEntityState } from './compared-state.ts';

const route = createRouteFactory<IdentityFact>();
const name = caseInsensitiveField(textField({ description: 'Name of the entity', default: '', max: nameLengthMax }));
const id = textField({ description: 'ID of the entity', default: '', max: nameLengthMax });
const settings = {
  metadata: mapField({ description: 'Metadata, also available in policy templates' }),
  policies: listField({ grantsPolicies: 'names', description: "Additional policies for the entity's tokens" }),
  disabled: booleanField({ description: "Deny all requests made with the entity's tokens" }),
};

interface EntityInput {
  readonly id: string;
  readonly name: string;
  readonly metadata: { readonly [key: string]: string } | undefined;
  readonly policies: readonly string[] | undefined;
  readonly disabled: boolean | undefined;
}

/** Creates an entity, or updates the one with this ID or name. */
function writeEntity(call: Call, input: EntityInput): Decision<IdentityFact> {
  const before = input.id === '' ? findEntityByName(call.state, input.name) : requireEntity(call, input.id);
  const newName = input.name === '' ? (before?.name ?? `entity_${call.random(4).toString('hex')}`) : input.name;
  const sameName = findEntityByName(call.state, newName);
  if (sameName !== undefined && sameName.id !== before?.id)
    throw new LockstepError('invalid-input', 'entity name is already in use');
  const entity: Entity = {
    id: before?.id ?? generateUuid(call.random),
    name: newName,
    metadata:
      input.metadata === undefined ? (before?.metadata ?? []) : parseIdentityMetadata('metadata', input.metadata),
    policies: input.policies === undefined ? (before?.policies ?? []) : parseIdentityPolicyNames(input.policies),
    isDisabled: input.disabled ?? before?.isDisabled ?? false,
    createdMs: before?.createdMs ?? call.now,
    updatedMs: call.now,
    mergedIds: before?.mergedIds ?? [],
    aliasIds: before?.aliasIds ?? [],
    accessGrantIds: [],
    teamOrigin: before?.teamOrigin,
  };
  if (entity.policies.some((policy) => before?.policies.includes(policy) === false)) requireConfirmed(before);
  return {
    facts: [{ type: 'entityStored', ...entity }],
    reply: before === undefined ? { data: { id: entity.id, name: newName, aliases: null } } : {},
  };
}

function requireEntity(call: Call, entityId: string): Entity {
  const found = readEntity(call.state, entityId);
  if (found === undefined) throw new LockstepError('invalid-input', `no entity has the id "${entityId}"`);
  return found;
}

function replyWithEntity(call: Call, found: Entity | undefined): Decision<IdentityFact> {
  if (found === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatEntity(call, found) } };
}

function remove(found: Entity | undefined): Decision<IdentityFact> {
  return buildDeletion(found === undefined ? [] : [{ type: 'entityRemoved', id: found.id }]);
}

/**
 * Examines one page of entities, and returns those that have policies of their own. A client thus need not read each of
 * the entities that logins have created. `next` is the cursor of the next page, or empty after the last one.
 */
async function findEntitiesWithPolicies(
  call: Call,
  { after, or_edited: listsEdited }: { readonly after: string; readonly or_edited: boolean },
): Promise<Decision<IdentityFact>> {
  const ids = await listPage(call.state, entityPrefix, { after, limit: listResultsMax }, listResultsMax);
  const entities = await mapYielding(ids, (entityId) => readEntity(call.state, entityId));
  const isListed = (entity: Entity): boolean => entity.policies.length > 0 || (listsEdited && isEdited(entity));
  const names = entities.flatMap((entity) => (entity !== undefined && isListed(entity) ? entity.name : []));
  return { reply: { data: { names, next: ids.length < listResultsMax ? '' : (ids.at(-1) ?? '') } } };
}

/** Reports whether an entity differs from one that a login creates, apart from its policies. */
function isEdited({ name, isDisabled, metadata, aliasIds }: Entity): boolean {
  return !/^entity_[\da-f]{16}$/.test(name) || isDisabled || metadata.length > 0 || aliasIds.length > 1;
}

const listRoutes: readonly Route<IdentityFact>[] = (['id', 'name'] as const).map((by) =>
  route({
    operation: 'list',
    path: `entity/${by}`,
    exposes: by === 'id' ? 'review' : 'nothing',
    summary: `List entities by ${by}`,
    fields: listPageFields,
    handle: async (call, page) => {
      const entities =
        by === 'id'
          ? await listRecords(call, entityPrefix, page, (id) => readEntity(call.state, id))
          : await listRecords(call, entityNameIndexKey(''), page, (name) => findEntityByName(call.state, name));
      if (by === 'name') return { reply: { data: { keys: entities.map((entity) => entity.name) } } };
      const info = entities.map((entity) => [entity.id, summarizeEntity(call, entity)] as const);
      return { reply: { data: { keys: entities.map((entity) => entity.id), key_info: Object.fromEntries(info) } } };
    },
  }),
);

export const entityRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'entity',
    restrictedBy: ['entity/id/:id', 'entity/name/:name'],
    summary: 'Create or update an entity',
    fields: { id, name, ...settings },
    replacesObject: (call, fields) => fields.id !== '' || findEntityByName(call.state, fields.name) !== undefined,
    handle: writeEntity,
  }),
  route.reviewed({
    operation: 'write',
    path: 'entity/name/:name',
    summary: 'Create or update an entity by name',
    fields: { name, ...settings },
    form: { noun: 'entity', update: 'merge', common: ['policies', 'metadata', 'disabled'] },
    handle: (call, fields) => writeEntity(call, { ...fields, id: '' }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'entity/id/:id',
    restrictedBy: ['entity/name/:name'],
    summary: 'Update an entity by ID',
    fields: { id, name, ...settings },
    form: { hidden: true },
    handle: writeEntity,
  }),
  route.reviewed({
    operation: 'read',
    path: 'entity/name/:name',
    summary: 'Read an entity by name',
    fields: { name },
    comparedState: selectEntityState,
    handle: (call, fields) => replyWithEntity(call, findEntityByName(call.state, fields.name)),
  }),
  route.reviewed({
    operation: 'read',
    path: 'entity/id/:id',
    summary: 'Read an entity by ID',
    fields: { id },
    comparedState: selectEntityState,
    handle: (call, fields) => replyWithEntity(call, readEntity(call.state, fields.id)),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'entity/name/:name',
    summary: 'Delete an entity and its aliases by name',
    fields: { name },
    handle: (call, fields) => remove(findEntityByName(call.state, fields.name)),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'entity/id/:id',
    summary: 'Delete an entity and its aliases by ID',
    fields: { id },
    handle: (call, fields) => remove(readEntity(call.state, fields.id)),
  }),
  route.reviewed({
    operation: 'write',
    path: 'entity/batch-delete',
    restrictedBy: ['entity/id/:entity_ids'],
    summary: 'Delete multiple entities',
    fields: { entity_ids: listField({ description: 'IDs of the entities to delete', required: true }) },
    handle: (call, fields) => buildDeletion(buildEntityRemovals(call.state, 'entity_ids', fields.entity_ids)),
  }),
  route.reviewed({
    operation: 'write',
    path: 'entity/merge',
    restrictedBy: ['entity/id/:from_entity_ids', 'entity/id/:to_entity_id'],
    summary: 'Merge entities',
    fields: entityMergeFields,
    handle: mergeEntities,
  }),
  route.harmless({
    operation: 'read',
    path: 'entity/with-policies',
    restrictedBy: ['entity/name/'],
    summary: 'Find the entities that have policies of their own, one page at a time',
    fields: {
      after: textField({ description: 'The value of next in the previous response', default: '' }),
      or_edited: booleanField({
        description:
          'Also find the entities that are disabled, or have metadata, several aliases or a name that no login gave them',
        default: false,
      }),
    },
    handle: findEntitiesWithPolicies,
  }),
  ...listRoutes,
];
