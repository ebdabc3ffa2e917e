import type { NodeId } from '@lockstep/contract/ids';
import { insist } from '../violation.ts';

const rule = '22 no lease while another leads';

/** The index at which a node would serve a lease-based read. */
export interface Lease {
  readonly node: NodeId;
  readonly index: number;
}

/** Asserts that no other node holds a read lease that misses a newly committed index. */
export function checkLeases(by: { readonly node: NodeId; readonly commit: number }, leases: readonly Lease[]): void {
  for (const { node, index } of leases) {
    insist(
      rule,
      node === by.node || index >= by.commit,
      () => `node ${by.node} commits ${by.commit}, node ${node} would read at ${index} by its lease`,
    );
  }
}

/** Asserts that a node's read lease, if any, covers all committed entries. */
export function checkLease(
  { node, index }: { readonly node: NodeId; readonly index: number | undefined },
  committed: number,
): void {
  insist(
    rule,
    index === undefined || index >= committed,
    () => `node ${node} would read at ${index} by its lease, committed is ${committed}`,
  );
}
