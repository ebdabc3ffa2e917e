import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { NodeReport } from '../peers/node-report.ts';
import type { CareMessage } from '../peers/care-codec.ts';
import { StateComparison } from './state-comparison.ts';
import { StateRefetch, type StateRefetchOptions } from './state-refetch.ts';

/**
 * Compares the local state with peers, replaces it if it is corrupt, and serves snapshots to peers with a corrupt
 * state.
 */
export class StateCare {
  readonly #refetch: StateRefetch;
  readonly #comparison: StateComparison;

  constructor(options: StateRefetchOptions) {
    const { id, machine, memberships, log } = options;
    this.#refetch = new StateRefetch(options);
    this.#comparison = new StateComparison({ id, machine, membership: () => memberships.current, log });
    if (machine.isDamaged?.() ?? false) this.#refetch.begin();
  }

  /** Whether the state is corrupt and is being replaced. */
  get isRefetching(): boolean {
    return this.#refetch.isUnderWay;
  }

  /** Number of state replacements since the process started. */
  get refetchedCount(): number {
    return this.#refetch.count;
  }

  refetch(): void {
    this.#comparison.forget();
    this.#refetch.begin();
  }

  heldAt(): LogIndex | undefined {
    return this.#refetch.heldAt();
  }

  /** Continues a state replacement or compares digests. Call once per tick. */
  tick(): void {
    this.#refetch.tick();
    if (!this.#refetch.isUnderWay) this.#comparison.compare();
  }

  told(from: NodeId, { checkpoint }: NodeReport): void {
    if (checkpoint !== undefined) this.#comparison.told(from, checkpoint);
  }

  receive(from: NodeId, message: Extract<CareMessage, { kind: 'state-ask' | 'state-offer' }>): void {
    if (message.kind === 'state-ask') this.#refetch.asked(from, message.minIndex);
    else this.#refetch.offered(from, message.meta);
  }
}
