import type { Rollback } from './rollback.ts';

/** What an engine may know of what is around its mount. */
export interface ClusterView {
  /** Where clients reach the cluster over HTTP, without a slash at the end: one member's address, the same on every node. */
  readonly address: () => string;
  /** Returns the last restore or recovery, or `noRollback`. */
  readonly rollback: () => Rollback;
  /** The mount for logins that has this accessor; a decision that relies on it isn't held to it. */
  readonly loginMount: (accessor: string) => { readonly path: string; readonly kind: string } | undefined;
}
