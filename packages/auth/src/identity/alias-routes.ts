import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { requireConfirmed } from './unconfirmed-logins.ts';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreEmpty, mapField, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { aliasField } from '@lockstep/contract/canonical';
import { generateUuid } from '@lockstep/contract/uuid';
import { type FormHints, offerChoicesFrom } from '@lockstep/contract/form-hints';
import { parseIdentityMetadata } from './validate-fields.ts';
import type { Alias, IdentityFact } from './facts.generated.ts';
import { aliasPrefix, aliasNameIndexKey } from './keys.ts';
import { nameLengthMax } from './limits.ts';
import { listRecords } from './list-records.ts';
import { diffExternalGroupMemberships } from './log-in-entity.ts';
import { findAliasByName, readAlias, readEntity, readGroup } from './read-identity.ts';
import { formatAlias } from './replies.ts';
import { selectAliasState } from './compared-state.ts';

const route = createRouteFactory<IdentityFact>();
const fields = {
  id: textField({ description: 'ID of the alias', default: '' }),
  name: ignoreEmpty(
    textField({
      grantsPolicies: 'indirect',
      description: 'Name of the user or group in the auth method',
      default: '',
      max: nameLengthMax,
    }),
  ),
  mount_accessor: ignoreEmpty(
    textField({ grantsPolicies: 'indirect', description: 'Accessor of the auth mount', default: '' }),
  ),
  canonical_id: ignoreEmpty(
    textField({
      grantsPolicies: 'indirect',
      description: 'ID of the entity or group that owns the alias; one is created if omitted',
      default: '',
    }),
  ),
  entity_id: aliasField(
    'canonical_id',
    textField({ grantsPolicies: 'indirect', description: 'Deprecated alias of canonical_id', default: '' }),
  ),
  custom_metadata: mapField({ description: 'Custom metadata, also available in policy templates' }),
};

interface AliasInput {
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
function writeAlias(call: Call, input: AliasInput, isOfGroup: boolean): Decision<IdentityFact> {
  const before = input.id === '' ? undefined : readAlias(call.state, input.id);
  if (input.id !== '' && before?.isGroupAlias !== isOfGroup)
    throw new LockstepError('invalid-input', `no alias has the id "${input.id}"`);
  const name = input.name === '' ? (before?.name ?? '') : input.name;
  const mountAccessor = input.mount_accessor === '' ? (before?.mountAccessor ?? '') : input.mount_accessor;
  if (name === '') throw new LockstepError('invalid-input', 'missing alias name');
  if (mountAccessor === '') throw new LockstepError('invalid-input', 'missing mount_accessor');
  const existing = findAliasByName(call.state, { mountAccessor, name, isGroupAlias: isOfGroup });
  const former = before ?? existing;
  if (existing !== undefined && existing.id !== former?.id)
    throw new LockstepError('invalid-input', 'alias with combination of mount accessor and name already exists');
  if (call.cluster.loginMount(mountAccessor) === undefined)
    throw new LockstepError('invalid-input', `invalid mount accessor "${mountAccessor}"`);
  const wantedId = input.canonical_id || input.entity_id || former?.ownerId;
  const ownerId = wantedId ?? generateUuid(call.random);
  const buildOwnerFact = isOfGroup ? buildExternalGroupFact : buildEntityFact;
  if (wantedId !== undefined) requireOwner(call, { id: former?.id, ownerId, mountAccessor, isGroupAlias: isOfGroup });
  if (!isOfGroup && (former?.ownerId !== ownerId || existing === undefined))
    for (const id of [ownerId, former?.ownerId ?? ownerId]) requireConfirmed(readEntity(call.state, id));
  const alias: Alias = {
    id: former?.id ?? generateUuid(call.random),
    name,
    mountAccessor,
    ownerId,
    metadata: former?.metadata ?? [],
    customMetadata:
      input.custom_metadata === undefined
        ? (former?.customMetadata ?? [])
        : parseIdentityMetadata('custom_metadata', input.custom_metadata),
    createdMs: former?.createdMs ?? call.now,
    updatedMs: call.now,
    isGroupAlias: isOfGroup,
  };
  return {
    facts: [
      ...(wantedId === undefined ? [buildOwnerFact(call, ownerId)] : []),
      ...resetGroups(call, former, alias),
      { type: 'aliasStored', ...alias },
    ],
    reply: { data: { id: alias.id, canonical_id: ownerId } },
  };
}

/**
 * Implements `replacesObject`. Throws if a new alias would delete that of its group, which another name does not avoid.
 */
function replacesAlias(call: Call, input: AliasInput, isOfGroup: boolean): boolean {
  const { id, name, mount_accessor: mountAccessor } = input;
  if (id !== '' || findAliasByName(call.state, { mountAccessor, name, isGroupAlias: isOfGroup }) !== undefined)
    return true;
  const ownerId = input.canonical_id || input.entity_id;
  const group = isOfGroup && ownerId !== '' ? readGroup(call.state, ownerId) : undefined;
  if (group === undefined || group.aliasId === '') return false;
  const message =
    'the group already has an alias, and can have only one; nothing was changed, edit or delete that alias';
  throw new LockstepError('precondition-unmet', message, { subcode: 'exists' });
}

/**
 * Returns the facts to apply before an alias is changed or deleted. These facts remove the group memberships that were
 * granted through the alias. If the change gives a group a different alias, they also delete the group's previous
 * alias.
 */
function resetGroups(call: Call, before: Alias | undefined, after: Alias | undefined): readonly IdentityFact[] {
  if (before?.isGroupAlias === false) return leaveExternalGroups(call, before, after);
  const ids = [...new Set([before, after].flatMap((alias) => (alias?.isGroupAlias === true ? [alias.ownerId] : [])))];
  const hasSameName =
    before !== undefined && after !== undefined && aliasNameIndexKey(before) === aliasNameIndexKey(after);
  const facts: IdentityFact[] = [];
  for (const group of ids.flatMap((id) => readGroup(call.state, id) ?? [])) {
    const isTarget = group.id === after?.ownerId;
    const keepsAlias = isTarget && group.aliasId === after?.id;
    if (keepsAlias && hasSameName) continue;
    facts.push({ type: 'groupStored', ...group, memberEpoch: group.memberEpoch + 1 });
    if (isTarget && !keepsAlias && group.aliasId !== '') facts.push({ type: 'aliasRemoved', id: group.aliasId });
  }
  return facts;
}

/**
 * Removes an entity from an auth mount's external groups when the entity loses its alias on that mount. Without an
 * alias, no later login would remove these memberships.
 */
function leaveExternalGroups(call: Call, before: Alias, after: Alias | undefined): readonly IdentityFact[] {
  const { ownerId: entityId, mountAccessor } = before;
  if (after?.ownerId === entityId && after.mountAccessor === mountAccessor) return [];
  return diffExternalGroupMemberships(call.state, { entityId, mountAccessor, groups: [] });
}

function deleteAlias(call: Call, alias: Alias | undefined): Decision<IdentityFact> {
  if (alias === undefined) return { reply: {} };
  return { facts: [...resetGroups(call, alias, undefined), { type: 'aliasRemoved', id: alias.id }], reply: {} };
}

function buildEntityFact(call: Call, id: string): IdentityFact {
  const name = `entity_${call.random(4).toString('hex')}`;
  const defaults = { metadata: [], policies: [], mergedIds: [], accessGrantIds: [], aliasIds: [], isDisabled: false };
  return {
    type: 'entityStored',
    id,
    name,
    ...defaults,
    createdMs: call.now,
    updatedMs: call.now,
    teamOrigin: undefined,
  };
}

function buildExternalGroupFact(call: Call, id: string): IdentityFact {
  const defaults = { metadata: [], policies: [], isExternal: true, revision: 1, aliasId: '', memberEpoch: 0 };
  return { type: 'groupStored', id, name: `group_${id}`, ...defaults, createdMs: call.now, updatedMs: call.now };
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

function buildAliasForm(owner: 'entity' | 'group'): FormHints {
  return {
    noun: `${owner} alias`,
    common: ['name', 'mount_accessor', 'canonical_id'],
    properties: {
      mount_accessor: offerChoicesFrom('/sys/auth'),
      canonical_id: offerChoicesFrom(`/identity/${owner}/id`),
    },
  };
}

function buildAliasRoutes(basePath: string, isOfGroup: boolean, form: FormHints): readonly Route<IdentityFact>[] {
  // The alias of an AppRole login is its role ID, which can be a credential. An entity includes its aliases.
  const readRoute = isOfGroup ? route.harmless : route.reviewed;
  const findAlias = (call: Call, id: string): Alias | undefined => {
    const alias = readAlias(call.state, id);
    return alias?.isGroupAlias === isOfGroup ? alias : undefined;
  };
  return [
    ...[basePath, `${basePath}/id/:id`].map((path) =>
      route.reviewed({
        operation: 'write',
        path,
        restrictedBy: [`${isOfGroup ? 'group' : 'entity'}-alias/id/:id`],
        summary: 'Create or update an alias',
        fields,
        form: path === basePath ? undefined : form,
        replacesObject: (call, input) => replacesAlias(call, input, isOfGroup),
        handle: (call, input) => writeAlias(call, input, isOfGroup),
      }),
    ),
    readRoute({
      operation: 'read',
      path: `${basePath}/id/:id`,
      summary: 'Read an alias',
      comparedState: selectAliasState,
      fields: { id: fields.id },
      handle: (call, input) => {
        const alias = findAlias(call, input.id);
        if (alias === undefined) throw new LockstepError('not-found', '');
        return { reply: { data: formatAlias(call, alias) } };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: `${basePath}/id/:id`,
      summary: 'Delete an alias',
      fields: { id: fields.id },
      handle: (call, input) => deleteAlias(call, findAlias(call, input.id)),
    }),
    readRoute({
      operation: 'list',
      path: `${basePath}/id`,
      summary: 'List aliases',
      fields: listPageFields,
      handle: async (call, page) => {
        const aliases = await listRecords(call, aliasPrefix, page, (id) => findAlias(call, id));
        const info = Object.fromEntries(aliases.map((one) => [one.id, formatAlias(call, one)]));
        return { reply: { data: { keys: aliases.map((one) => one.id), key_info: info } } };
      },
    }),
  ];
}

export const aliasRoutes: readonly Route<IdentityFact>[] = [
  ...buildAliasRoutes('entity-alias', false, buildAliasForm('entity')),
  // Legacy path of `entity-alias`, which some clients still use.
  ...buildAliasRoutes('alias', false, { hidden: true }).map((legacy) => ({
    ...legacy,
    aliasOf: `entity-${legacy.path}`,
  })),
  ...buildAliasRoutes('group-alias', true, buildAliasForm('group')),
];
