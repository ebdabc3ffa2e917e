import { readCounter } from '@lockstep/contract/counter';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type Alias,
  aliasCodec,
  type Entity,
  entityCodec,
  type Group,
  groupCodec,
  membershipsCodec,
  type Pair,
} from './facts.generated.ts';
import {
  aliasStorageKey,
  aliasLookupKeys,
  entityStorageKey,
  entityNameIndexKey,
  groupStorageKey,
  groupNameIndexKey,
  groupMembershipsStorageKey,
  groupMembersPrefix,
} from './keys.ts';
import { effectiveGroupsPerEntityMax, membershipsPerEntityMax } from './limits.ts';

type PointReader = Pick<ReadableState, 'get'>;

const decodeEntity = memoizeParser((bytes): Entity => entityCodec.decode(bytes));
const decodeAlias = memoizeParser((bytes): Alias => aliasCodec.decode(bytes));
const decodeGroup = memoizeParser((bytes): Group => groupCodec.decode(bytes));
const decodeMemberships = memoizeParser((bytes) => membershipsCodec.decode(bytes));

function read<T>(state: PointReader, key: string, decode: (bytes: Uint8Array) => T): T | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : decode(stored);
}

const readText = (state: PointReader, key: string): string | undefined =>
  read(state, key, (bytes) => Buffer.from(bytes).toString());

export function readEntity(state: PointReader, id: string): Entity | undefined {
  return read(state, entityStorageKey(id), decodeEntity);
}

export function findEntityByName(state: PointReader, name: string): Entity | undefined {
  const id = readText(state, entityNameIndexKey(name));
  return id === undefined ? undefined : readEntity(state, id);
}

export function readAlias(state: PointReader, id: string): Alias | undefined {
  return read(state, aliasStorageKey(id), decodeAlias);
}

/**
 * Finds a mount's alias by name, ignoring case as OpenBao does.
 * The name is looked up in `state`, the alias in `records`.
 */
export function findAliasByName(
  state: PointReader,
  criteria: Parameters<typeof aliasLookupKeys>[0],
  records: PointReader = state,
): Alias | undefined {
  // Stop at the first match, because each key that is read becomes an expectation of the login.
  for (const key of aliasLookupKeys(criteria)) {
    const id = readText(state, key);
    if (id !== undefined) return readAlias(records, id);
  }
  return undefined;
}

export function readGroup(state: PointReader, id: string): Group | undefined {
  return read(state, groupStorageKey(id), decodeGroup);
}

export function findGroupByName(state: PointReader, name: string): Group | undefined {
  const id = readText(state, groupNameIndexKey(name));
  return id === undefined ? undefined : readGroup(state, id);
}

/** Returns the IDs in a member's record, including those of deleted groups and ended memberships. */
export function readStoredGroupIds(state: PointReader, memberId: string): readonly string[] {
  return read(state, groupMembershipsStorageKey(memberId), decodeMemberships)?.groupIds ?? [];
}

/** Returns those of `groupIds` that an entity or group directly belongs to. Skips deleted groups. */
export function listDirectGroups(
  state: PointReader,
  memberId: string,
  groupIds: readonly string[] = readStoredGroupIds(state, memberId),
): readonly Group[] {
  return groupIds
    .map((id) => readGroup(state, id))
    .filter((found) => found !== undefined)
    .filter((found) => isCurrentGroupMember(state, found, memberId));
}

/**
 * Reports whether a stored group membership is still valid. An entity's membership in an external group ends when the
 * group's alias is changed or deleted.
 */
export function isCurrentGroupMember(state: PointReader, parent: Group, memberId: string): boolean {
  if (!parent.isExternal) return true;
  const joined = parent.memberEpoch === 0 ? undefined : state.get(groupMembersPrefix(parent.id) + memberId);
  const epoch = joined === undefined || joined.length === 0 ? 0 : readCounter(joined);
  // Subgroups are assigned by an operator, so they stay members even if the parent group's alias changes.
  return (parent.aliasId !== '' && epoch === parent.memberEpoch) || readGroup(state, memberId) !== undefined;
}

export interface Identity {
  readonly entity: Entity;
  /** Reads the entity's aliases. Any login can update an alias, so only a decision that needs them should read them. */
  readonly readAliases: () => readonly Alias[];
  /** The entity's direct groups, followed by its inherited groups. */
  readonly groups: readonly Group[];
  /** True if the groups exceed a limit. The list may then lack a group with a deny rule, so it must grant nothing. */
  readonly isTruncated: boolean;
  /** Storage keys read to resolve the entity and its groups. A cache can compare their versions. */
  readonly keys: readonly string[];
}

/**
 * Resolves an entity's aliases and groups, reading single keys rather than ranges. Returns undefined if the entity does
 * not exist. Omits memberships from disabled auth methods.
 */
export function resolveIdentity(
  state: PointReader,
  entityId: string,
  isMountEnabled: (accessor: string) => boolean,
): Identity | undefined {
  const keys: string[] = [];
  const trackingReader = trackKeys(state, keys);
  const found = readEntity(trackingReader, entityId);
  if (found === undefined) return undefined;
  const readAliases = (): readonly Alias[] =>
    found.aliasIds.map((id) => readAlias(state, id)).filter((known) => known !== undefined);
  const { groups, isTruncated } = walkGroups(trackingReader, [entityId], (group, memberId) => {
    if (!group.isExternal || memberId !== entityId) return true;
    const aliases = ignoreConflicts(state, 'a changed alias changes its group');
    return isMountEnabled(readAlias(aliases, group.aliasId)?.mountAccessor ?? '');
  });
  return { entity: found, readAliases, groups, isTruncated, keys };
}

/**
 * Returns the groups of one namespace that contain an entity or group of its ancestors, directly or through other
 * groups.
 *
 * @param state - The identity store of the descendant namespace.
 * @param memberIds - The entity and its groups in the ancestor namespaces.
 */
export function resolveDescendantGroups(
  state: PointReader,
  memberIds: readonly string[],
): Pick<Identity, 'groups' | 'isTruncated' | 'keys'> {
  const keys: string[] = [];
  return { ...walkGroups(trackKeys(state, keys), memberIds, () => true), keys };
}

/** Describes the limits that a truncated list of groups exceeds. It follows "is in" in a message. */
export const tooManyGroups: string = `more than ${effectiveGroupsPerEntityMax} groups, or in groups with more than ${membershipsPerEntityMax} memberships in other groups`;

/** Finds the direct and inherited groups of the members, breadth first. */
function walkGroups(
  state: PointReader,
  memberIds: readonly string[],
  isActive: (group: Group, memberId: string) => boolean,
): Pick<Identity, 'groups' | 'isTruncated'> {
  const groups = new Map<string, Group>();
  const pending = [...memberIds];
  let membershipCount = 0;
  // The loop also visits the members that it adds.
  for (const memberId of pending) {
    const storedIds = readStoredGroupIds(state, memberId);
    const newIds = storedIds.filter((id) => !groups.has(id));
    for (const group of listDirectGroups(state, memberId, newIds)) {
      if (!isActive(group, memberId)) continue;
      groups.set(group.id, group);
      pending.push(group.id);
    }
    membershipCount += storedIds.length;
    if (groups.size > effectiveGroupsPerEntityMax || membershipCount > membershipsPerEntityMax)
      return { groups: [...groups.values()], isTruncated: true };
  }
  return { groups: [...groups.values()], isTruncated: false };
}

/** Returns a reader that appends each key that it reads to `keys`. */
function trackKeys(state: PointReader, keys: string[]): PointReader {
  return {
    get: (key) => {
      keys.push(key);
      return state.get(key);
    },
  };
}

export function toMetadataMap(pairs: readonly Pair[]): ReadonlyMap<string, string> {
  return new Map(pairs.map(({ key, value }) => [key, value]));
}
