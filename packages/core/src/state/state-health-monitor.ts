import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { NodeStatusReport } from '../peers/node-report.ts';
import type { PeerHealthMessage } from '../peers/health-codec.ts';
import { StateDigestChecker } from './state-comparison.ts';
import { CorruptStateRecovery, type CorruptStateRecoveryOptions } from './state-refetch.ts';

/**
 * Compares the local state with peers, replaces it if it is corrupt, and serves snapshots to peers with a corrupt
 * state.
 */
export class StateCorruptionMonitor {
  readonly #refetch: CorruptStateRecovery;
  readonly #comparison: StateDigestChecker;

  constructor(options: CorruptStateRecoveryOptions) {
    const { id, machine, memberships, log } = options;
    this.#refetch = new CorruptStateRecovery(options);
    this.#comparison = new StateDigestChecker({ id, machine, membership: () => memberships.current, log });
    if (machine.isCorrupt?.() ?? false) this.#refetch.begin();
  }

  /** Whether the state is corrupt and is being replaced. */
  get isRefetching(): boolean {
    return this.#refetch.isActive;
  }

  /** Number of state replacements since the process started. */
  get refetchedCount(): number {
    return this.#refetch.count;
  }

  refetch(): void {
    this.#comparison.reset();
    this.#refetch.begin();
  }

  heldAt(): LogIndex | undefined {
    return this.#refetch.heldAt();
  }

  /** Continues a state replacement or compares digests. Call once per tick. */
  tick(): void {
    this.#refetch.tick();
    if (!this.#refetch.isActive) this.#comparison.compare();
  }

  handleReport(from: NodeId, { checkpoint }: NodeStatusReport): void {
    if (checkpoint !== undefined) this.#comparison.recordCheckpoint(from, checkpoint);
  }

  receive(from: NodeId, message: Extract<PeerHealthMessage, { kind: 'state-request' | 'state-offer' }>): void {
    if (message.kind === 'state-request') this.#refetch.handleRequest(from, message.minIndex);
    else this.#refetch.handleOffer(from, message.meta);
  }
}
