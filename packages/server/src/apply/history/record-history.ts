// Derives the history of objects from the keys that a transaction writes, so that no route or job can omit it. Changing what
// is recorded changes the state: it needs a new fact version.
import { type Group, groupCodec } from '@lockstep/auth/identity/facts.generated';
import { groupPrefix, groupStorageKey, membersPrefix } from '@lockstep/auth/identity/keys';
import { getMountNamespace, type MountId } from '@lockstep/contract/ids';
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

/** The objects that have one key each. Groups also have one for each member. */
const kinds = [
  { mount: 'policy', prefix: policyPrefix, folder: 'sys/policies/acl/' },
  { mount: 'service', prefix: servicePrefix, folder: 'sys/services/' },
  { mount: 'service', prefix: ownerPrefix, folder: 'sys/service-owners/' },
] as const;
const prefixes = [...kinds.map(({ prefix }) => prefix), groupPrefix, membersPrefix];

/** Reports whether a mount has objects with a history. Only a transaction with a fact for such a mount needs an author. */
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
      ...(mount === identity ? listGroupChanges(writer, mount, keys) : []),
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

function describeChange({ mount, key, before, after }: KeyChange): readonly Change[] {
  const kind = kinds.find((one) => key.startsWith(one.prefix) && getSiblingMounts(mount)[one.mount] === mount);
  if (kind === undefined || isEqual(before, after)) return [];
  const path = kind.folder + key.slice(kind.prefix.length);
  if (after === undefined) return [{ path, isDeletion: true }];
  if (kind.prefix !== servicePrefix) return [{ path, content: after }];
  // A service and its history have the same version numbers.
  const { version, definitionJson } = serviceRecordCodec.decode(after);
  const isSame = before !== undefined && serviceRecordCodec.decode(before).version === version;
  return isSame ? [] : [{ path, content: Buffer.from(definitionJson) }];
}

/** A group has a history at its ID and another at its name, because a policy may allow reading only one of those paths. */
function listGroupChanges(
  writer: LogEntryWriteBuffer,
  mount: MountId,
  written: readonly KeyChange[],
): readonly Change[] {
  const own = written.filter(({ key }) => key.startsWith(groupPrefix) || key.startsWith(membersPrefix));
  return [...Map.groupBy(own, ({ key }) => key.split('/')[1] ?? '')].flatMap(([id, keys]) => {
    const record = keys.find(({ key }) => key === groupStorageKey(id));
    const after = decodeGroup(writer.mount(mount).get(groupStorageKey(id)));
    const before = record === undefined ? after : decodeGroup(record.before);
    const [oldPaths, paths] = [listGroupPaths(before), listGroupPaths(after)];
    const deletions = oldPaths.filter((path) => !paths.includes(path)).map((path) => ({ path, isDeletion: true }));
    // Logins change the members of an external group, and would displace its versions.
    const members = after?.isExternal === false ? keys.filter((change) => change !== record) : [];
    const select = (present: 'before' | 'after', absent: 'before' | 'after'): readonly string[] =>
      members.filter((one) => one[present] && !one[absent]).map(({ key }) => key.slice(key.lastIndexOf('/') + 1));
    const [addedMembers, removedMembers] = [select('after', 'before'), select('before', 'after')];
    const content = record && after && groupCodec.encode(after);
    const isSame = isEqual(content, record && before && groupCodec.encode(before));
    if (isSame && addedMembers.length + removedMembers.length === 0) return [];
    return [...deletions, ...paths.map((path) => ({ path, content, addedMembers, removedMembers }))];
  });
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
  const [namespaces, id] = [writer.mount(clusterMounts.namespace), getMountNamespace(mount)];
  const quotas = [id, ...(readNamespace(namespaces, id)?.ancestorIds ?? [])].map(
    (one) => (readNamespace(namespaces, one)?.quota?.storageBytes ?? 0) || Infinity,
  );
  return Math.min(deletedHistoryBytesMax, deletedHistoryQuotaShare * Math.min(...quotas));
}
