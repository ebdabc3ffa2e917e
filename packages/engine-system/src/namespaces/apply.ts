import type { FactApplyContext } from '@lockstep/contract/engine';
import { type WritableState, emptyValue } from '@lockstep/contract/state';
import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import { rootNamespace } from '@lockstep/contract/ids';
import {
  childNameCountKey,
  childNamespaceKey,
  childRecordCountKey,
  defaultQuotaKey,
  namespaceCountKey,
  namespaceRecordKey,
  namespaceSweepPrefix,
  namespaceAccessKey,
} from './keys.ts';
import { readNamespace } from './read-namespaces.ts';
import {
  type Namespace,
  type NamespaceDeletion,
  type NamespaceFact,
  namespaceCodec,
  namespaceDeletionCodec,
  namespaceAccessCodec,
  type NamespaceAccessSet,
  type DefaultQuotaSet,
  namespaceQuotaCodec,
} from './facts.generated.ts';

export function applyNamespaceFact(
  state: WritableState,
  fact: NamespaceFact,
  { timeMs }: Pick<FactApplyContext, 'timeMs'>,
): undefined {
  if (fact.type === 'namespaceCreated') return createNamespace(state, fact);
  if (fact.type === 'namespaceAccessSet') return setAccess(state, fact);
  if (fact.type === 'defaultQuotaSet') return setDefaultQuota(state, fact);
  const record = readNamespace(state, fact.id);
  if (record === undefined) return undefined;
  switch (fact.type) {
    case 'namespaceMetadataSet':
      return store(state, { ...record, customMetadata: fact.customMetadata });
    case 'namespaceLockSet':
      return store(state, { ...record, lock: fact.lock });
    case 'namespaceQuotaSet':
      return store(state, { ...record, quota: fact.quota });
    case 'namespaceClosed':
      markNamespaceForSweep(state, record.id);
      return store(state, {
        ...record,
        deletion: record.deletion ?? { ...namespaceDeletionCodec.initial, startedMs: timeMs },
      });
    case 'namespaceDeletionForced':
      return advanceDeletion(state, record, { isForced: true });
    case 'namespaceNameFreed':
      return freeName(state, record);
    case 'namespacePurgeStarted':
      return advanceDeletion(state, record, { isPurging: true });
    case 'namespaceRemoved':
      return removeNamespace(state, record);
    case 'namespaceSwept':
      if (record.deletion === undefined) state.delete(namespaceSweepPrefix + record.id);
      return undefined;
    default:
      return fact satisfies never;
  }
}

/** Makes the sweeper visit a namespace until its cleanup is complete. */
export function markNamespaceForSweep(state: WritableState, id: string): void {
  state.put(namespaceSweepPrefix + id, emptyValue);
}

function createNamespace(state: WritableState, record: Namespace): undefined {
  const parentId = getParentId(record);
  state.put(childNamespaceKey(parentId, record.name), Buffer.from(record.id));
  for (const key of [namespaceCountKey, childNameCountKey(parentId), childRecordCountKey(parentId)])
    adjustCounter(state, key, 1);
  return store(state, record);
}

function setAccess(state: WritableState, { id, access }: NamespaceAccessSet): undefined {
  if (access === undefined) state.delete(namespaceAccessKey(id));
  else state.put(namespaceAccessKey(id), namespaceAccessCodec.encode(access));
}

function setDefaultQuota(state: WritableState, { quota }: DefaultQuotaSet): undefined {
  if (quota === undefined) state.delete(defaultQuotaKey);
  else state.put(defaultQuotaKey, namespaceQuotaCodec.encode(quota));
}

function freeName(state: WritableState, record: Namespace): undefined {
  // A repeated fact must not remove the name of a newer namespace.
  if (record.deletion?.isNameFreed !== false) return undefined;
  state.delete(childNamespaceKey(getParentId(record), record.name));
  adjustCounter(state, childNameCountKey(getParentId(record)), -1);
  return advanceDeletion(state, record, { isNameFreed: true });
}

function removeNamespace(state: WritableState, record: Namespace): undefined {
  if (record.deletion?.isPurging !== true) return undefined;
  state.delete(namespaceRecordKey(record.id));
  state.delete(namespaceAccessKey(record.id));
  state.delete(namespaceSweepPrefix + record.id);
  for (const key of [namespaceCountKey, childRecordCountKey(getParentId(record))]) adjustCounter(state, key, -1);
  return undefined;
}

function advanceDeletion(state: WritableState, record: Namespace, step: Partial<NamespaceDeletion>): undefined {
  const { deletion } = record;
  return deletion === undefined ? undefined : store(state, { ...record, deletion: { ...deletion, ...step } });
}

function store(state: WritableState, record: Namespace): undefined {
  state.put(namespaceRecordKey(record.id), namespaceCodec.encode(record));
}

function getParentId({ ancestorIds }: Namespace): string {
  return ancestorIds.at(-1) ?? rootNamespace;
}

function adjustCounter(state: WritableState, key: string, delta: number): void {
  const count = readCounter(state.get(key)) + delta;
  if (count > 0) state.put(key, encodeCounter(count));
  else state.delete(key);
}
