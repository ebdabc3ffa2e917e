// Counts the resources of namespaces. The counts are derived from the keys that a transaction writes, so they cover
// every engine and need no facts of their own. Changing what is counted changes the state: it needs a new fact version.
import { accessorPrefix, parseNamespaceOfTokenKey, rolePrefix } from '@lockstep/auth/token/keys';
import { type NamespaceId, rootNamespace, splitMountId } from '@lockstep/contract/ids';
import { mountsKey } from '@lockstep/engine-system/keys';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { namespaceCodec } from '@lockstep/engine-system/namespaces/facts.generated';
import { namespaceRecordKey } from '@lockstep/engine-system/namespaces/keys';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import {
  addUsage,
  describeExceededQuota,
  resources,
  type Usage,
  usageCounters,
} from '@lockstep/engine-system/namespaces/usage';
import type { KeyChange, LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from './transaction.ts';

type Delta = { -readonly [C in keyof Usage]: number };

/**
 * Matches the keys of the records that a client without credentials can create: failed logins, and ACME accounts,
 * orders and nonces. They have a storage quota of their own, so that such a client cannot use up the namespace's.
 */
const unauthenticatedKeyPattern =
  /^(?:failures|acme\/(?:account|thumbprint|used|order|orders-of|authorization|nonce))\//;

/**
 * Adds the changes of the open transaction to the usage of each affected namespace and its ancestors.
 *
 * @returns A message if the transaction expects to stay within the quotas, and has increased a count beyond one. The
 * caller must then roll it back.
 */
export function updateNamespaceUsage(
  writer: LogEntryWriteBuffer,
  expects: readonly TransactionExpectation[],
): string | undefined {
  const changes = writer.listTransactionChanges(isCounted);
  if (changes.length === 0) return undefined;
  const state = writer.mount(clusterMounts.namespace);
  const subtrees = new Map<string, Delta>();
  for (const [id, delta] of sumByNamespace(changes))
    for (const enclosing of [...(readNamespace(state, id)?.ancestorIds ?? []), id])
      for (const counter of usageCounters) getDelta(subtrees, enclosing)[counter] += delta[counter];

  const expect = expects.find((one) => one.kind === 'within-quotas');
  const enforced = resources.filter((one) => expect !== undefined && (one !== 'storageBytes' || expect.limitsStorage));
  for (const [id, delta] of subtrees) {
    if (usageCounters.every((counter) => delta[counter] === 0)) continue;
    const usage = addUsage(state, id, delta);
    const { path = '', quota } = readNamespace(state, id) ?? {};
    if (quota === undefined) continue;
    const exceeds = (counter: keyof Usage, limit: number): boolean =>
      delta[counter] > 0 && limit > 0 && usage[counter] > limit;
    const exceeded = enforced.find(
      (one) =>
        exceeds(one, quota[one]) || (one === 'storageBytes' && exceeds('unauthenticatedStorageBytes', quota[one])),
    );
    if (exceeded !== undefined) return describeExceededQuota(path, quota, exceeded);
  }
  return undefined;
}

/** Selects no key of the root namespace's own data, so that its transactions do no further work. */
function isCounted(mount: string, key: string): boolean {
  if (mount === clusterMounts.token) return parseNamespaceOfTokenKey(key) !== rootNamespace;
  if (mount === clusterMounts.namespace) return key.startsWith(namespaceRecordKey(''));
  return mount.includes('.');
}

function sumByNamespace(changes: readonly KeyChange[]): ReadonlyMap<string, Delta> {
  const deltas = new Map<string, Delta>();
  for (const change of changes) {
    const { mount, key, beforeBytes, readBefore, after } = change;
    const added = Number(after !== undefined) - Number(beforeBytes !== undefined);
    if (mount === clusterMounts.namespace) {
      const record = added === 0 ? undefined : (after ?? readBefore());
      const parent = record === undefined ? undefined : namespaceCodec.decode(record).ancestorIds.at(-1);
      if (parent !== undefined) getDelta(deltas, parent).namespaces += added;
      continue;
    }
    const { namespace, localId } = splitMountId(mount);
    const owner: NamespaceId = mount === clusterMounts.token ? parseNamespaceOfTokenKey(key) : namespace;
    const delta = getDelta(deltas, owner);
    // Tokens do not count as storage, so that the clients of a full namespace can still log in.
    if (mount === clusterMounts.token && key.startsWith(accessorPrefix(owner))) delta.tokens += added;
    if (mount === clusterMounts.token && !key.startsWith(rolePrefix(owner))) continue;
    const isUnauthenticated = unauthenticatedKeyPattern.test(key);
    delta[isUnauthenticated ? 'unauthenticatedStorageBytes' : 'storageBytes'] +=
      added * Buffer.byteLength(key) + (after?.length ?? 0) - (beforeBytes ?? 0);
    if (localId === rootNamespaceMounts.lease && key.startsWith(leasePrefix)) delta.leases += added;
    if (localId === rootNamespaceMounts.system && key === mountsKey)
      delta.mounts += countMounts(after) - countMounts(readBefore());
  }
  return deltas;
}

function countMounts(table: Uint8Array | undefined): number {
  return readMountTable({ get: () => table }).all.length;
}

function getDelta(deltas: Map<string, Delta>, id: string): Delta {
  const delta = deltas.get(id) ?? {
    leases: 0,
    tokens: 0,
    mounts: 0,
    namespaces: 0,
    storageBytes: 0,
    unauthenticatedStorageBytes: 0,
  };
  deltas.set(id, delta);
  return delta;
}
