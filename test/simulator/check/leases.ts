import type { NodeId } from '@lockstep/contract/ids';
import { assertInvariant } from '../violation.ts';

const rule = '22 no lease while another leads';

/** The index at which a node would serve a lease-based read. */
export interface ReadLease {
  readonly node: NodeId;
  readonly index: number;
}

/**
 * Asserts that, when a node commits an entry, no other node holds a lease that would let it serve reads without that
 * entry.
 */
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

/** Asserts that a node's read lease, if any, covers all committed entries. */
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
