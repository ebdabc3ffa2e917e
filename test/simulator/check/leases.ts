import type { NodeId } from '@lockstep/contract/ids';
import { assertInvariant } from '../violation.ts';

const rule = '22 no lease while another leads';

/** The index at which a node would serve a lease-based read. */
export interface ReadLease {
  readonly node: NodeId;
  readonly index: number;
}

/** Asserts that no other node could use a read lease to serve a read that misses a newly committed entry. */
export function assertNoStaleReadLeases(
  committer: { readonly node: NodeId; readonly commit: number },
  leases: readonly ReadLease[],
): void {
  for (const { node, index } of leases) {
    assertInvariant(
      rule,
      node === committer.node || index >= committer.commit,
      () => `node ${committer.node} commits ${committer.commit}, node ${node} would read at ${index} by its lease`,
    );
  }
}

/** Asserts that a lease-based read on this node would see all committed entries. */
export function assertReadLeaseIsCurrent(
  { node, index }: { readonly node: NodeId; readonly index: number | undefined },
  committed: number,
): void {
  assertInvariant(
    rule,
    index === undefined || index >= committed,
    () => `node ${node} would read at ${index} by its lease, committed is ${committed}`,
  );
}
