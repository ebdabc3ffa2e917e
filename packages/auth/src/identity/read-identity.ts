import { readCounter } from '@lockstep/contract/counter';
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
import { effectiveGroupsPerEntityMax } from './limits.ts';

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

/** Finds a mount's alias by name, ignoring case as OpenBao does. The name is looked up in `state`, the alias in `records`. */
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

/**
 * Returns the groups that an entity or group directly belongs to. Skips deleted groups and those already in `known`.
 */
export function listDirectGroups(
  state: PointReader,
  memberId: string,
  known?: ReadonlyMap<string, Group>,
): readonly Group[] {
  const groupIds = read(state, groupMembershipsStorageKey(memberId), decodeMemberships)?.groupIds ?? [];
  return groupIds
    .filter((id) => known?.has(id) !== true)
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
  /**
   * The entity's direct groups, followed by its inherited groups. The list may be truncated once it exceeds
   * `effectiveGroupsPerEntityMax`.
   */
  readonly groups: readonly Group[];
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
  const groups = new Map<string, Group>();
  const pending = [entityId];
  for (let member = pending.shift(); member !== undefined; member = pending.shift()) {
    if (groups.size > effectiveGroupsPerEntityMax) break;
    for (const parent of listDirectGroups(trackingReader, member, groups)) {
      const isFromLogin = parent.isExternal && member === entityId;
      if (isFromLogin && !isMountEnabled(readAlias(trackingReader, parent.aliasId)?.mountAccessor ?? '')) continue;
      groups.set(parent.id, parent);
      pending.push(parent.id);
    }
  }
  return { entity: found, readAliases, groups: [...groups.values()], keys };
}

/**
 * Returns the groups of one namespace that contain an entity or group of its ancestors, directly or through other groups.
 * The list may be truncated once it exceeds `effectiveGroupsPerEntityMax`.
 *
 * @param state - The identity store of the descendant namespace.
 * @param memberIds - The entity and its groups in the ancestor namespaces.
 */
export function resolveDescendantGroups(
  state: PointReader,
  memberIds: readonly string[],
): Pick<Identity, 'groups' | 'keys'> {
  const keys: string[] = [];
  const trackingReader = trackKeys(state, keys);
  const groups = new Map<string, Group>();
  const pending = [...memberIds];
  for (let member = pending.shift(); member !== undefined; member = pending.shift()) {
    if (groups.size > effectiveGroupsPerEntityMax) break;
    for (const parent of listDirectGroups(trackingReader, member, groups)) {
      groups.set(parent.id, parent);
      pending.push(parent.id);
    }
  }
  return { groups: [...groups.values()], keys };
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
