import type { NodeId } from '@lockstep/contract/ids';
import { statusReportIntervalMs } from '../limits.ts';
import type { NodeOptions } from '../node-options.ts';

/**
 * Credibility of a peer's claim that the local disk was rolled back: `proven` if the peer has the cluster keys,
 * `refuted` if it contradicts the peer's earlier authenticated message, and `unproven` otherwise.
 */
export type DiskRollbackClaimVerdict = 'proven' | 'unproven' | 'refuted';

export interface DiskRollbackQuarantineOptions
  extends Pick<NodeOptions, 'clock' | 'log' | 'quarantine' | 'onQuarantine'> {
  readonly verifyClaim: (claimant: NodeId) => DiskRollbackClaimVerdict;
  readonly stopParticipating: () => void;
}

/**
 * Takes this node out of service if peers detect that its disk was rolled back, because it may have lost votes and
 * entries.
 *
 * A claim proven with the cluster keys persists across restarts. An unproven claim could come from a stolen disk and
 * must not disable the cluster permanently, so it takes effect after a short wait for proof and lasts until the next
 * restart. A refuted claim is ignored.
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
   * Takes the node out of service if a peer reported a disk rollback and the wait for that peer to authenticate has
   * expired. Call once per tick.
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
