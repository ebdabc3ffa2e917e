// Derives the history of objects from the keys that a transaction writes, so that no route or job can omit it.
// Changing what is recorded changes the state: it needs a new fact version.
import { accessRulePrefix, anyLoginMount } from '@lockstep/auth/identity/access-grants/records';
import { type AccessRuleEntry, accessRuleCodec, type Group, groupCodec } from '@lockstep/auth/identity/facts.generated';
import { groupPrefix, groupStorageKey, membersPrefix } from '@lockstep/auth/identity/keys';
import { getMountNamespace, type MountId } from '@lockstep/contract/ids';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { policyPrefix } from '@lockstep/policy/keys';
import type { KeyChange, LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { clusterMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { isInWritableNamespace } from '../namespace-mounts.ts';
import { serviceRecordCodec } from '../services/facts.generated.ts';
import { ownerPrefix, servicePrefix } from '../services/records.ts';
import type { Transaction } from '../transaction.ts';
import type { StoredVersion } from './facts.generated.ts';
import { deletedHistoryBytesMax, deletedHistoryQuotaShare } from './limits.ts';
import { appendVersion, deletionQueueKey, trimDeletions } from './records.ts';

type Change = Partial<StoredVersion> & { readonly path: string };

/** The objects that are stored by name. */
const kinds = [
  { mount: 'policy', prefix: policyPrefix, folder: 'sys/policies/acl/' },
  { mount: 'service', prefix: servicePrefix, folder: 'sys/services/' },
  { mount: 'service', prefix: ownerPrefix, folder: 'sys/service-owners/' },
] as const;
/** The keys of the identity mount that continue with a group's ID. */
const groupPrefixes = [groupPrefix, membersPrefix, accessRulePrefix];
const prefixes = [...kinds.map(({ prefix }) => prefix), ...groupPrefixes];

/**
 * Reports whether a mount has objects with a history. Only a transaction with a fact for such a mount needs an author.
 */
export function hasHistory(mount: string): boolean {
  return /(?:^|\.)(?:policy|service|identity)$/.test(mount);
}

/** Stores a version of each object that the open transaction has changed. */
export function recordHistory(writer: LogEntryWriteBuffer, { author }: Transaction, timeMs: number): void {
  const written = writer.listTransactionChanges(isRecorded);
  if (written.length === 0) return;
  const defaults = {
    actor: '',
    entityId: '',
    name: '',
    isDeletion: false,
    content: undefined,
    addedMembers: [],
    removedMembers: [],
  };
  for (const [mount, keys] of Map.groupBy(written, (change) => change.mount)) {
    const { history, identity } = getSiblingMounts(mount);
    const state = writer.mount(history);
    if (!isInWritableNamespace(writer, mount)) {
      state.wake(deletionQueueKey, undefined);
      continue;
    }
    const changes = [
      ...keys.flatMap(describeChange),
      ...(mount === identity ? listIdentityChanges(writer, mount, keys) : []),
    ];
    for (const { path, ...change } of changes) {
      appendVersion(state, path, { ...defaults, ...author, ...change, timeMs });
      if (change.isDeletion === true) trimDeletions(state, timeMs, { bytesMax: getDeletedBytesMax(writer, mount) });
    }
  }
}

/** Also selects the queue of deletions, whose timer must end when its namespace is purged. */
function isRecorded(mount: MountId, key: string): boolean {
  return key === deletionQueueKey || (hasHistory(mount) && prefixes.some((prefix) => key.startsWith(prefix)));
}

function describeChange({ mount, key, readBefore, after }: KeyChange): readonly Change[] {
  const kind = kinds.find((one) => key.startsWith(one.prefix) && getSiblingMounts(mount)[one.mount] === mount);
  if (kind === undefined) return [];
  const before = readBefore();
  if (isEqual(before, after)) return [];
  const path = kind.folder + key.slice(kind.prefix.length);
  if (after === undefined) return [{ path, isDeletion: true }];
  if (kind.prefix !== servicePrefix) return [{ path, content: after }];
  // A service and its history have the same version numbers.
  const { version, definitionJson } = serviceRecordCodec.decode(after);
  const isSame = before !== undefined && serviceRecordCodec.decode(before).version === version;
  return isSame ? [] : [{ path, content: Buffer.from(definitionJson) }];
}

interface GroupChange {
  readonly id: string;
  readonly before: Group | undefined;
  readonly after: Group | undefined;
  readonly keys: readonly KeyChange[];
}

function listIdentityChanges(
  writer: LogEntryWriteBuffer,
  mount: MountId,
  written: readonly KeyChange[],
): readonly Change[] {
  const own = written.filter(({ key }) => groupPrefixes.some((prefix) => key.startsWith(prefix)));
  return [...Map.groupBy(own, ({ key }) => key.split('/')[1] ?? '')].flatMap(([id, keys]) => {
    const record = keys.find(({ key }) => key === groupStorageKey(id));
    const after = decodeGroup(writer.mount(mount).get(groupStorageKey(id)));
    const group = { id, keys, after, before: record === undefined ? after : decodeGroup(record.readBefore()) };
    return [...describeGroupChange(group), ...describeRuleChange(writer, mount, group)];
  });
}

/**
 * A group has a history at its ID and another at its name, because a policy may allow reading only one of those paths.
 */
function describeGroupChange({ before, after, keys }: GroupChange): readonly Change[] {
  // Logins change the members of an external group, and would displace its versions.
  const members = after?.isExternal === false ? keys.filter(({ key }) => key.startsWith(membersPrefix)) : [];
  const getMemberId = ({ key }: KeyChange): string => key.slice(key.lastIndexOf('/') + 1);
  const addedMembers = members.filter((one) => one.beforeBytes === undefined && one.after).map(getMemberId);
  const removedMembers = members.filter((one) => one.beforeBytes !== undefined && !one.after).map(getMemberId);
  // Deleting an entity changes the members of up to a thousand groups, so their settings are not copied.
  const [old, content] = before === after ? [] : [before, after].map((group) => group && groupCodec.encode(group));
  if (isEqual(old, content) && addedMembers.length + removedMembers.length === 0) return [];
  return listPathChanges(listGroupPaths(before), listGroupPaths(after), { content, addedMembers, removedMembers });
}

/** An access rule has its group's name. It refers to IDs, so a version stores the names that those had. */
function describeRuleChange(
  writer: LogEntryWriteBuffer,
  mount: MountId,
  { id, before, after, keys }: GroupChange,
): readonly Change[] {
  const state = writer.mount(mount);
  const written = keys.find(({ key }) => key === accessRulePrefix + id);
  if (isEqual(written?.readBefore(), written?.after) && before?.name.toLowerCase() === after?.name.toLowerCase())
    return [];
  const stored = state.get(accessRulePrefix + id);
  const listPaths = (group: Group | undefined): readonly string[] =>
    group === undefined ? [] : [`sys/access-rules/${group.name.toLowerCase()}`];
  const oldPaths = listPaths((written === undefined ? stored : written.readBefore()) && before);
  if (stored === undefined) return listPathChanges(oldPaths, [], {});
  const rule = accessRuleCodec.decode(stored);
  const listNames = (entries: readonly AccessRuleEntry[]): readonly string[] =>
    entries.flatMap(({ groupId }) => decodeGroup(state.get(groupStorageKey(groupId)))?.name ?? []);
  const data = {
    requesters: listNames(rule.requesters),
    approvers: listNames(rule.approvers),
    emergency: listNames(rule.emergency),
    auth_mount:
      rule.loginMount === anyLoginMount
        ? anyLoginMount
        : (findMountById(writer.mount(getSiblingMounts(mount).system), rule.loginMount)?.view.path.slice(
            'auth/'.length,
            -1,
          ) ?? ''),
    max_ttl: rule.maxTtlSeconds,
  };
  return listPathChanges(oldPaths, listPaths(after), { content: Buffer.from(JSON.stringify(data)) });
}

function listPathChanges(
  oldPaths: readonly string[],
  paths: readonly string[],
  version: Partial<StoredVersion>,
): readonly Change[] {
  const deletions = oldPaths.filter((path) => !paths.includes(path)).map((path) => ({ path, isDeletion: true }));
  return [...deletions, ...paths.map((path) => ({ ...version, path }))];
}

/** Clears the fields that every write changes. */
function decodeGroup(stored: Uint8Array | undefined): Group | undefined {
  return stored && { ...groupCodec.decode(stored), updatedMs: 0, revision: 0 };
}

function listGroupPaths(group: Group | undefined): readonly string[] {
  return group === undefined
    ? []
    : [`identity/group/id/${group.id}`, `identity/group/name/${group.name.toLowerCase()}`];
}

function isEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0;
}

function getDeletedBytesMax(writer: LogEntryWriteBuffer, mount: MountId): number {
  const namespaces = writer.mount(clusterMounts.namespace);
  const id = getMountNamespace(mount);
  const quotas = [id, ...(readNamespace(namespaces, id)?.ancestorIds ?? [])].map(
    (one) => (readNamespace(namespaces, one)?.quota?.storageBytes ?? 0) || Infinity,
  );
  return Math.min(deletedHistoryBytesMax, deletedHistoryQuotaShare * Math.min(...quotas));
}
