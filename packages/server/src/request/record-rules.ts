import {
  type ClusterMounts,
  type NamespaceMounts,
  internalMountId,
  rootNamespaceMounts,
} from '@lockstep/storage/mounts';
import type { FactRecord } from '../apply/transaction.ts';
import type { LogIndex, MountId, NamespaceId } from '@lockstep/contract/ids';
import type { Restore } from '@lockstep/contract/log.generated';
import type { ReadableState } from '@lockstep/contract/state';

/** What becomes of a feature's records in one built-in mount. */
export type RecordRules<Node = never> = {
  /** `reverted`: the snapshot's records replace the current ones. A function keeps some of the current ones. */
  readonly afterRestore: 'reverted' | ((node: Node) => Carryover);
  /**
   * A promotion loses the latest facts. Failback lists them if they are `lost`, and not if all rules of the mount say
   * `ignored`. A function receives each lost fact of the mount, and returns the fact that failback records again, if
   * any.
   */
  readonly afterPromotion:
    | 'lost'
    | 'ignored'
    | ((runtime: Pick<RecordReader, 'state'>, lost: FactRecord) => Uint8Array | undefined);
} & (
  | { readonly mount: keyof NamespaceMounts | 'namespace'; readonly afterNamespaceDeletion: 'deleted' }
  // All namespaces share these mounts, so a deletion removes only what a function names.
  | { readonly mount: keyof ClusterMounts | 'internal'; readonly afterNamespaceDeletion: 'kept' | NamespacePurge }
);

export type RecordReader = { readonly state: (mount: MountId) => ReadableState; readonly factVersion: number };

/** Builds the facts that remove up to `limit` records of a namespace. The deletion calls it until it returns none. */
type NamespacePurge = (runtime: RecordReader, id: NamespaceId, limit: number) => Promise<readonly FactRecord[]>;

/**
 * Runs while the leader holds back all transactions, and returns fields of the restore's log entry, which is not
 * encrypted.
 */
export type RestoreCapture = () => Promise<Partial<Pick<Restore, 'containments'>>>;

/** Saves records, calls `restore` once, and writes the records back. */
export type Carryover = (
  restore: (capture?: RestoreCapture) => Promise<LogIndex>,
  context: RestoreContext,
) => Promise<LogIndex>;

export interface RestoreContext {
  readonly isForced: boolean;
  /** True if the restore seals the cluster. */
  readonly needsShares: boolean;
  readonly isFromOtherCluster: boolean;
  /** Log time at which the snapshot was saved. */
  readonly savedMs: number;
  /** Log time since the snapshot was saved. */
  readonly ageMs: number;
  /** Adds a warning to the response. */
  readonly warn: (message: string) => void;
}

/** Returns the ID that a built-in mount has in the root namespace. */
export function getBuiltInMountId(mount: RecordRules['mount']): MountId {
  return mount === 'internal' ? internalMountId : rootNamespaceMounts[mount];
}
