import type { NodeId } from '@lockstep/contract/ids';
import { statusReportIntervalMs } from '../limits.ts';
import type { NodeOptions } from '../node-options.ts';

/**
 * Result of verifying a peer's claim that this node's disk was rolled back to an older copy.
 *
 * - `proven`: the peer has the cluster's encryption keys.
 * - `refuted`: the claim contradicts an earlier authenticated message from the same peer.
 * - `unproven`: neither applies.
 */
export type DiskRollbackClaimVerdict = 'proven' | 'unproven' | 'refuted';

export interface DiskRollbackQuarantineOptions
  extends Pick<NodeOptions, 'clock' | 'log' | 'quarantine' | 'onQuarantine'> {
  readonly verifyClaim: (claimant: NodeId) => DiskRollbackClaimVerdict;
  readonly stopParticipating: () => void;
}

/**
 * Takes this node out of service when a peer reports that the node's disk was rolled back to an older copy. Such a node
 * may have lost votes and log entries.
 *
 * If the peer proves that it has the cluster's encryption keys, the quarantine persists across restarts.
 *
 * If no proof arrives after a short wait, the quarantine lasts only until the next restart. This keeps an attacker with
 * a stolen disk from disabling the cluster permanently.
 *
 * A report that is known to be forged is ignored.
 */
export class DiskRollbackQuarantine {
  /** Reason why the node was taken out of service, or undefined if it is in service. */
  reason: string | undefined;
  readonly #options: DiskRollbackQuarantineOptions;
  #unprovenClaim: { readonly reason: string; readonly untilMs: number } | undefined;

  constructor(options: DiskRollbackQuarantineOptions) {
    this.#options = options;
    this.reason = options.quarantine;
  }

  /** Whether the node is barred from voting and acknowledging, temporarily or permanently. */
  get isFenced(): boolean {
    return this.reason !== undefined || this.#unprovenClaim !== undefined;
  }

  handleRollbackClaim(reason: string, by: NodeId): void {
    if (this.reason !== undefined) return;
    const verdict = this.#options.verifyClaim(by);
    if (verdict === 'proven') this.#begin(reason, true);
    else if (verdict === 'unproven')
      this.#unprovenClaim ??= { reason, untilMs: this.#options.clock.nowMs() + 2 * statusReportIntervalMs };
  }

  /**
   * Quarantines this node once an unverified report of a disk rollback has passed its verification deadline. Call once
   * per tick.
   */
  tick(): void {
    if (this.#unprovenClaim === undefined || this.#unprovenClaim.untilMs > this.#options.clock.nowMs()) return;
    this.#begin(this.#unprovenClaim.reason, false);
  }

  #begin(reason: string, isPersistent: boolean): void {
    const { log, onQuarantine, stopParticipating } = this.#options;
    this.reason = reason;
    log('quarantined', { reason, isPersistent });
    if (isPersistent) onQuarantine?.(reason);
    stopParticipating();
  }
}
