import type { Entry } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';
import type { ObservedNodeState } from './node-view.ts';

/**
 * Checks Raft's Log Matching property by induction: entries with the same index and term must have the same data and
 * preceding term.
 */
export class LogMatchingChecker {
  readonly #entries = new Map<number, Map<number, { readonly hash: number; readonly termBefore: number }>>();

  /** Compares a node's entry with the first one seen at the same index and term. */
  checkEntry(node: ObservedNodeState, { index, term }: Entry): void {
    const hash = node.log.hashAt(index) ?? 0;
    const termBefore = node.log.termAt(index - 1) ?? 0;
    let terms = this.#entries.get(index);
    if (terms === undefined) {
      terms = new Map();
      this.#entries.set(index, terms);
    }
    const existing = terms.get(term);
    if (existing === undefined) {
      terms.set(term, { hash, termBefore });
      return;
    }
    assertInvariant(
      '3 logs match',
      existing.hash === hash && existing.termBefore === termBefore,
      () =>
        `node ${node.id} has an entry ${term}/${index} after term ${termBefore} that another node has after term ${existing.termBefore}, or with other data`,
    );
  }
}
