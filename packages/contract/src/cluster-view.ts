import type { Rollback } from './rollback.ts';

/** Read-only cluster information that is available to an engine. */
export interface ClusterView {
  /** Returns the cluster's HTTP base URL, without a trailing slash. Every node returns the same member's address. */
  readonly address: () => string;
  /** Returns the last restore or recovery, or `noRollback`. */
  readonly rollback: () => Rollback;
  /** Looks up an auth mount by accessor. The lookup adds no precondition to the decision. */
  readonly loginMount: (accessor: string) => { readonly path: string; readonly kind: string } | undefined;
}
