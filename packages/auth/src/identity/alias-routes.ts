import { type Call, type Decision, type Expect, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { mapField, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { aliasField } from '@lockstep/contract/canonical';
import { generateUuid } from '@lockstep/contract/uuid';
import { requireMetadata } from './checked-values.ts';
import type { Alias, IdentityFact } from './facts.generated.ts';
import { aliasKey, aliasLookupKeys, aliasPrefix, groupKey, knownAsKey, membershipsKey } from './keys.ts';
import { nameLengthMax } from './limits.ts';
import { listRecords } from './list-records.ts';
import { groupChanges } from './log-in-entity.ts';
import { aliasKnownAs, readAlias, readEntity, readGroup } from './read-identity.ts';
import { aliasReply } from './replies.ts';

const route = routesOf<IdentityFact>();
const fields = {
  id: textField({ description: 'ID of the alias', default: '' }),
  name: textField({ description: 'Name of the user or group in the auth method', default: '', max: nameLengthMax }),
  mount_accessor: textField({ description: 'Accessor of the auth mount', default: '' }),
  canonical_id: textField({ description: 'ID of the entity or group that owns the alias; an entity is created if omitted', default: '' }),
  entity_id: aliasField('canonical_id', textField({ description: 'Deprecated alias of canonical_id', default: '' })),
  custom_metadata: mapField({ description: 'Custom metadata, also available in policy templates' }),
};

interface Given {
  readonly id: string;
  readonly name: string;
  readonly mount_accessor: string;
  readonly canonical_id: string;
  readonly entity_id: string;
  readonly custom_metadata: { readonly [key: string]: string } | undefined;
}

/**
 * Creates or updates an entity or group alias. A group alias maps a group reported by an auth method to an external
 * group.
 */
function writeAlias(call: Call, given: Given, isOfGroup: boolean): Decision<IdentityFact> {
  const before = given.id === '' ? undefined : readAlias(call.state, given.id);
  if (given.id !== '' && before?.isGroupAlias !== isOfGroup)
    throw new LockstepError('invalid-input', `no alias has the id "${given.id}"`);
  const name = given.name === '' ? (before?.name ?? '') : given.name;
  const mountAccessor = given.mount_accessor === '' ? (before?.mountAccessor ?? '') : given.mount_accessor;
  if (name === '') throw new LockstepError('invalid-input', 'missing alias name');
  if (mountAccessor === '') throw new LockstepError('invalid-input', 'missing mount_accessor');
  const known = aliasKnownAs(call.state, { mountAccessor, name, isGroupAlias: isOfGroup });
  const former = before ?? known;
  if (known !== undefined && known.id !== former?.id)
    throw new LockstepError('invalid-input', 'alias with combination of mount accessor and name already exists');
  if (call.cluster.loginMount(mountAccessor) === undefined)
    throw new LockstepError('invalid-input', `invalid mount accessor "${mountAccessor}"`);
  const wantedId = given.canonical_id || given.entity_id || former?.ownerId;
  const isAlone = wantedId === undefined && !isOfGroup;
  const ownerId = wantedId ?? (isAlone ? generateUuid(call.random) : '');
  if (!isAlone) requireOwner(call, { id: former?.id, ownerId, mountAccessor, isGroupAlias: isOfGroup });
  const alias: Alias = {
    id: former?.id ?? generateUuid(call.random),
    name,
    mountAccessor,
    ownerId,
    metadata: former?.metadata ?? [],
    customMetadata:
      given.custom_metadata === undefined
        ? (former?.customMetadata ?? [])
        : requireMetadata('custom_metadata', given.custom_metadata),
    createdMs: former?.createdMs ?? call.now,
    updatedMs: call.now,
    isGroupAlias: isOfGroup,
  };
  const reset = resetGroups(call, former, alias);
  return {
    facts: [...(isAlone ? [entityOf(call, ownerId)] : []), ...reset.facts, { type: 'aliasStored', ...alias }],
    expects: [
      unchanged(call.state, aliasKey(alias.id)),
      ...aliasLookupKeys(alias).map((key) => unchanged(call.state, key)),
      ...reset.expects,
    ],
    reply: { data: { id: alias.id, canonical_id: ownerId } },
  };
}

interface MembershipChanges {
  readonly facts: readonly IdentityFact[];
  readonly expects: readonly Expect[];
}

/**
 * Ends the memberships that a changed or deleted alias granted, and removes an alias that `after` replaces.
 * Advancing the epoch takes one fact for any number of members. Record these facts before the alias's own.
 */
function resetGroups(call: Call, before: Alias | undefined, after: Alias | undefined): MembershipChanges {
  if (before?.isGroupAlias === false) return leaveExternalGroups(call, before, after);
  const ids = [...new Set([before, after].flatMap((alias) => (alias?.isGroupAlias === true ? [alias.ownerId] : [])))];
  const hasSameName = before !== undefined && after !== undefined && knownAsKey(before) === knownAsKey(after);
  const facts: IdentityFact[] = [];
  for (const group of ids.flatMap((id) => readGroup(call.state, id) ?? [])) {
    const isTarget = group.id === after?.ownerId;
    const keepsAlias = isTarget && group.aliasId === after?.id;
    if (keepsAlias && hasSameName) continue;
    if (call.factVersion >= 4) facts.push({ type: 'groupStored', ...group, memberEpoch: group.memberEpoch + 1 });
    if (isTarget && !keepsAlias && group.aliasId !== '') facts.push({ type: 'aliasRemoved', id: group.aliasId });
  }
  return { facts, expects: ids.map((id) => unchanged(call.state, groupKey(id))) };
}

/** An entity that loses its alias on a mount leaves that mount's groups, because no later login could remove it. */
function leaveExternalGroups(call: Call, before: Alias, after: Alias | undefined): MembershipChanges {
  const { ownerId: entityId, mountAccessor } = before;
  if (after?.ownerId === entityId && after.mountAccessor === mountAccessor) return { facts: [], expects: [] };
  return {
    facts: groupChanges(call.state, { entityId, mountAccessor, groups: [] }),
    expects: [aliasKey(before.id), membershipsKey(entityId)].map((key) => unchanged(call.state, key)),
  };
}

function deleteAlias(call: Call, alias: Alias | undefined): Decision<IdentityFact> {
  if (alias === undefined) return { reply: {} };
  const { facts, expects } = resetGroups(call, alias, undefined);
  return { facts: [...facts, { type: 'aliasRemoved', id: alias.id }], expects, reply: {} };
}

function entityOf(call: Call, id: string): IdentityFact {
  const name = `entity_${call.random(4).toString('hex')}`;
  const nothing = { metadata: [], policies: [], mergedIds: [], aliasIds: [], isDisabled: false };
  return { type: 'entityStored', id, name, ...nothing, createdMs: call.now, updatedMs: call.now };
}

function requireOwner(
  call: Call,
  {
    id,
    ownerId,
    mountAccessor,
    isGroupAlias: isOfGroup,
  }: Pick<Alias, 'ownerId' | 'mountAccessor' | 'isGroupAlias'> & {
    readonly id: string | undefined;
  },
): void {
  if (!isOfGroup) {
    const entity = readEntity(call.state, ownerId);
    if (entity === undefined) throw new LockstepError('invalid-input', 'invalid canonical ID: entity not found');
    // Policy templates select an alias by mount, so an entity can have only one alias per mount.
    const others = entity.aliasIds.filter((one) => one !== id).map((one) => readAlias(call.state, one));
    if (others.some((one) => one?.mountAccessor === mountAccessor))
      throw new LockstepError('invalid-input', 'Alias already exists for requested entity and mount accessor');
    return;
  }
  const group = readGroup(call.state, ownerId);
  if (group === undefined) throw new LockstepError('invalid-input', 'invalid canonical ID: group not found');
  if (!group.isExternal) throw new LockstepError('invalid-input', 'alias can only be set on external groups');
}

function routesFor(at: string, isOfGroup: boolean): readonly Route<IdentityFact>[] {
  const found = (call: Call, id: string): Alias | undefined => {
    const alias = readAlias(call.state, id);
    return alias?.isGroupAlias === isOfGroup ? alias : undefined;
  };
  return [
    ...[at, `${at}/id/:id`].map((path) =>
      route({
        operation: 'write',
        path,
        summary: 'Create or update an alias',
        fields,
        handle: (call, given) => writeAlias(call, given, isOfGroup),
      }),
    ),
    route({
      operation: 'read',
      path: `${at}/id/:id`,
      summary: 'Read an alias',
      fields: { id: fields.id },
      handle: (call, given) => {
        const alias = found(call, given.id);
        if (alias === undefined) throw new LockstepError('not-found', '');
        return { reply: { data: aliasReply(call, alias) } };
      },
    }),
    route({
      operation: 'delete',
      path: `${at}/id/:id`,
      summary: 'Delete an alias',
      fields: { id: fields.id },
      handle: (call, given) => deleteAlias(call, found(call, given.id)),
    }),
    route({
      operation: 'list',
      path: `${at}/id`,
      summary: 'List aliases',
      fields: listPageFields,
      handle: async (call, page) => {
        const aliases = await listRecords(call, aliasPrefix, page, (id) => found(call, id));
        const info = Object.fromEntries(aliases.map((one) => [one.id, aliasReply(call, one)]));
        return { reply: { data: { keys: aliases.map((one) => one.id), key_info: info } } };
      },
    }),
  ];
}

export const aliasRoutes: readonly Route<IdentityFact>[] = [
  ...routesFor('entity-alias', false),
  // Legacy path of `entity-alias`, which some clients still use.
  ...routesFor('alias', false),
  ...routesFor('group-alias', true),
];
